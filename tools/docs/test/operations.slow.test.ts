// Runs the `sh` blocks of docs/operations with `bash -e`, against three real nodes.
//
// - The working directory has `node-1.json` to `node-4.json` (node 4 is not a member yet),
//   `client.json` with the admin role, and the certificate authority in `authority`.
// - `octopii` is on PATH, and `OCTOPII_CLIENT_CONFIG` is set.
// - `systemctl start|stop|restart octopii@N` controls node N. Its HTTP address is in `$HTTP_N`.
//   The address of node 4 is in `$ADDRESS_4`.
// - A block that needs anything else is preceded by `<!-- tested in FILE -->`, or by
//   `<!-- not run: REASON -->`.

import { execFile, spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";
import { checkBuild, program } from "../../../packages/extensions/cli/test/support/program.js";
import { repositoryRoot } from "../../shared/root.js";

/** These pages build on each other, so they run last and in this order. */
const ordered = ["replace-node.md", "rotate-secret.md", "rotate-certificates.md", "lost-quorum.md"];
const folder = join(repositoryRoot, "docs/operations");
const guide = readdirSync(folder)
  .sort((a, b) => ordered.indexOf(a) - ordered.indexOf(b))
  .map((page) => readFileSync(join(folder, page), "utf8"))
  .join("\n");
const blocks = [
  ...guide.matchAll(/(?:<!-- ((?:tested in|not run:) [^>]*) -->\s*)?```sh\n(.*?)```/gs),
].map(([, note, code = ""]) => ({ note, code }));

const ids = [1, 2, 3, 4];

/** `stop` waits for a file that the node's parent shell removes, because the node is detached. */
const systemctl = `#!/bin/bash
action=$1; shift
for unit in "$@"; do
  n=\${unit#*@}; http=HTTP_$n
  if [ "$action" != start ] && [ -f "$n.pid" ]; then
    kill -"\${SIGNAL:-TERM}" "$(cat "$n.pid")"
    while [ -f "$n.pid" ]; do sleep 0.05; done
  fi
  if [ "$action" != stop ]; then
    (octopii node --config "node-$n.json" --http "\${!http}" & echo $! >"$n.pid"; wait; rm "$n.pid") >>nodes.log 2>&1 &
    until [ -s "$n.pid" ]; do sleep 0.05; done
  fi
done
`;

const setUp = `
octopii certs init --cluster shop
for n in ${ids.join(" ")}; do octopii certs issue --node $n; done
octopii certs issue --client admin --role admin
systemctl start octopii@1 octopii@2 octopii@3
octopii kv put greeting hello --timeout 60
`;

/** Writes the configurations and the two programs, and returns the variables for the blocks. */
async function prepare(directory: string): Promise<NodeJS.ProcessEnv> {
  const addresses = (await reservePorts(8)).map((port) => `127.0.0.1:${port}`);
  const members = ids.map((id) => ({ id, address: addresses[id - 1] }));
  const write = (name: string, identity: string, fields: object): void => {
    const files = { certificate: `${identity}.pem`, privateKey: `${identity}.key` };
    const config = { cluster: "shop", ...files, authorities: "authority/authority.pem", ...fields };
    writeFileSync(join(directory, `${name}.json`), JSON.stringify(config));
  };
  for (const id of ids) {
    const membership = id === 4 ? { members, join: true } : { members: members.slice(0, 3) };
    write(`node-${id}`, `node-${id}`, { id, directory: `data-${id}`, ...membership });
  }
  write("client", "admin", { addresses: addresses.slice(0, 4) });
  const bin = join(directory, "bin");
  mkdirSync(bin);
  const octopii = `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`;
  writeFileSync(join(bin, "octopii"), octopii, { mode: 0o755 });
  writeFileSync(join(bin, "systemctl"), systemctl, { mode: 0o755 });
  return {
    ...process.env,
    ...Object.fromEntries(ids.map((id) => [`HTTP_${id}`, addresses[id + 3]])),
    ADDRESS_4: addresses[3],
    OCTOPII_CLIENT_CONFIG: "client.json",
    PATH: `${bin}:${process.env.PATH}`,
  };
}

it("names an existing test for each block that it does not run", () => {
  const files = blocks.flatMap(({ note }) => /^tested in (\S+)/.exec(note ?? "")?.[1] ?? []);
  expect(files.filter((file) => !existsSync(join(repositoryRoot, file)))).toEqual([]);
});

it("runs the commands of the operations guide", { timeout: 420_000 }, async ({ skip }) => {
  skip(spawnSync("bash", ["-c", "curl --version"]).status !== 0, "It needs bash and curl.");
  checkBuild();
  const cwd = mkdtempSync(join(tmpdir(), "octopii-operations-"));
  const env = await prepare(cwd);
  const run = (code: string) =>
    promisify(execFile)("bash", ["-e", "-o", "pipefail", "-c", code], {
      cwd,
      env,
      timeout: 120_000,
    });
  onTestFinished(async () => {
    await run(`SIGNAL=KILL systemctl stop ${ids.join(" ")}`);
    rmSync(cwd, { recursive: true, force: true });
  });
  await run(setUp);
  for (const { note, code } of blocks) if (note === undefined) await run(code);
  expect((await run("octopii kv get greeting")).stdout).toContain("hello");
});
