import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueClientCertificate } from "@octopii/certificates";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, program, type Run, start } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

const root = temporaryDirectory();
beforeAll(checkBuild);

// Node.js gives a child a socket, so only a shell creates a real pipe. The command's process id is
// written to `NAME.pid`, and its exit code to stderr.
const command = `{ sh -c 'echo $$ > "$2.pid"; exec "$0" "$@"' "$@"; echo "exit $?" >&2; }`;

describe.each([
  { reader: "cat", script: `${command} | cat` },
  // The read end closes before the command starts, so that its first write fails with EPIPE.
  { reader: "a closed reader", script: `mkfifo $$; exec 4<>$$ 5>$$ 4<&-; ${command} >&5` },
])("commands whose output is piped to $reader", { timeout: 480_000 }, ({ reader, script }) => {
  const noShell = "Windows has no POSIX shell";
  const directory = join(root, reader);
  const isRead = reader === "cat";
  beforeAll(() => void mkdirSync(directory));

  const startPiped = (line: string): Run =>
    start(line.split(" "), null, [
      "sh",
      "-c",
      `cd "$0"; ${script}`,
      directory,
      process.execPath,
      program,
    ]);

  async function expectExit(run: Run, output = "", code = 0): Promise<void> {
    const { stdout, stderr } = await run.ended;
    expect(stderr).toMatch(new RegExp(`exit ${code}\\n$`));
    expect(stderr).not.toMatch(/EPIPE|Cannot find|\n +at /);
    if (isRead) expect(stdout + stderr).toContain(output);
  }

  const runPiped = (line: string, output = "", code = 0): Promise<void> =>
    expectExit(startPiped(line), output, code);

  /** Starts a command that runs until a signal. Returns it with a function that stops it. */
  function startService(line: string): { run: Run; stop(): void } {
    const run = startPiped(line);
    const isRunning = (): boolean => !/exit \d+\n$/.test(run.output.stderr);
    const pidFile = join(directory, `${line.split(" ")[0]}.pid`);
    const stop = (): void => {
      if (isRunning()) process.kill(Number(readFileSync(pidFile, "utf8")));
    };
    onTestFinished(stop);
    return { run, stop };
  }

  it("runs the commands that need no running node", async ({ skip }) => {
    skip(process.platform === "win32", noShell);
    await runPiped("--help", "Examples");
    await runPiped("certs init --cluster c", "authority.pem");
    await runPiped("certs issue --client ada", "ada.pem");
    await runPiped("certs show ada.pem", "ada");
    const files = {
      certificate: "ada.pem",
      privateKey: "ada.key",
      authorities: "authority/authority.pem",
    };
    writeFileSync(
      join(directory, "ada.json"),
      JSON.stringify({ cluster: "c", addresses: ["127.0.0.1:1"], ...files }),
    );
    await runPiped("certs rotate --offline --config ada.json", "ada.pem");
    await runPiped("dev --once --nodes 1", "leader");
  });

  it("runs a node, its clients and the commands for its files", async ({ skip }) => {
    skip(process.platform === "win32", noShell);
    const { authority, port, configure } = await createSingleNode(directory);
    const address = `127.0.0.1:${port}`;
    configure("node", {});
    const admin = await issueClientCertificate(authority, {
      cluster: "lone",
      name: "admin",
      role: "admin",
    });
    writeFileSync(join(directory, "client.pem"), admin.certificate);
    writeFileSync(join(directory, "client.key"), admin.privateKey);
    const files = {
      certificate: "client.pem",
      privateKey: "client.key",
      authorities: "authority.pem",
    };
    writeFileSync(
      join(directory, "client.json"),
      JSON.stringify({ cluster: "lone", addresses: [address], ...files }),
    );
    const runClient = (line: string, output = "", code = 0) =>
      runPiped(`${line} --config client.json`, output, code);

    const first = startService("node --config node.json");
    await first.run.seen(/Node started/);
    await runClient("members add 2 127.0.0.1:1", "List node 2 in members too", 1);
    first.stop();
    await expectExit(first.run);
    configure("node", {
      members: [
        { id: 1, address },
        { id: 2, address: "127.0.0.1:1" },
      ],
    });

    const node = startService("node --config node.json");
    await node.run.seen(/Node started/);
    await runClient("kv put a piped");
    await runClient("kv get a", "piped");
    await runClient("kv keys", "a");
    await runClient("kv del a");
    await runClient("status", "leader");
    await runClient("members list", address);
    await runClient("members add 2 127.0.0.1:1");
    await runClient("members move 2 127.0.0.1:2");
    await runClient("members demote 2");
    await runClient("members remove 2");
    await runClient("members promote 9", "not a member", 1);
    await runClient("members replace 9 3 127.0.0.1:3", "not a member", 1);
    await runClient("transfer 1");
    await runClient("snapshot");
    await runClient("skip 1", "halted", 1);
    node.stop();
    await expectExit(node.run);

    const receiver = startService(
      `receive --config node.json --listen ${address} --directory in --count 1`,
    );
    await receiver.run.seen(new RegExp(address));
    await runClient(`send client.pem --to ${address}`, "client.pem");
    await expectExit(receiver.run, "client.pem");
    for (const name of ["info", "dump", "verify", "repair"]) await runPiped(`wal ${name} data/log`);
    await runPiped("recover --config node.json");
  });
});
