// Runs the `sh` blocks of docs/tutorial/deploy.md with the project of each tutorial.
// A host is a folder. The programs below replace those that need root, systemd or a network.
// Real nodes take a minute of CPU time, so they start only if `OCTOPII_TEST_LONG` is set.

import { execFile } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { checkBuild, program } from "../../../packages/extensions/cli/test/support/program.js";
import { copyStarter, type Template } from "../../install/copy-starter.js";
import { findProgram } from "../../shared/find-program.js";
import { repositoryRoot } from "../../shared/root.js";
import { parseCodeBlocks } from "../code-blocks.js";

const page = "docs/tutorial/deploy.md";
const blocks = parseCodeBlocks(page, readFileSync(join(repositoryRoot, page), "utf8"));
const rsync = findProgram("rsync");
const curl = findProgram("curl");
const ids = [1, 2, 3];
const startsNodes = Boolean(process.env.OCTOPII_TEST_LONG);
const privateFiles = [".env", "secret.env", "aws.env", "shop.secret", "web.key", "shop.backup"];

const programs = {
  ssh: `export HOST=$ROOT/\${1##*.}; shift
    unset OCTOPII_SECRET_FILE OCTOPII_MEMBERS
    exec sh -c "$(echo "$*" | sed -E "s# (/opt/|/etc/)# $HOST\\1#g")"`,
  rsync: `target=\${!#}; host=\${target%%:*}; host=$ROOT/\${host##*.}; folder=$host\${target#*:}
    "${rsync}" "\${@:1:$#-1}" "$folder"
    sed -Ei "s#/(etc|opt|var)/#$host&#g" "$folder/create-service.sh"`,
  curl: `host=\${2%%:*}; port=HTTP_\${host##*.}
    exec "${curl}" --noproxy '*' "$1" "127.0.0.1:\${!port}/\${2#*/}"`,
  npx: `shift; exec node "${program}" "$@"`,
  npm: `if [ "$1 $2" = "run --if-present" ]; then
      script=$(node -p "require('./package.json').scripts['$3'] ?? ''")
      [ -n "$script" ] || exit 0
      echo check >>"$ROOT/events"
      exec npx $script
    fi
    echo "install \${HOST##*/}" >>"$ROOT/events"
    [ "\${HOST##*/}" != "$FAILING_HOST" ]
    ln -sfn "$ROOT/project/node_modules" node_modules`,
  useradd: "",
  chown: "",
  systemctl: `echo "$1 \${HOST##*/}" >>"$ROOT/events"
    if [ -f "$HOST/pid" ]; then kill -"\${SIGNAL:-TERM}" "$(cat "$HOST/pid")"; fi
    while [ -f "$HOST/pid" ]; do sleep 0.05; done
    [ "$1" != stop ] || exit 0
    setting() { sed -n "s/^$1=//p" "$HOST/etc/systemd/system/myapp.service"; }
    set -a; for file in $(setting EnvironmentFile); do . "$file"; done
    port=HTTP_$OCTOPII_ID; PORT=\${!port}; HTTP_HOST=127.0.0.1
    cd "$(setting WorkingDirectory)"
    ($(setting ExecStart) & echo $! >"$HOST/pid"; wait; rm "$HOST/pid") >>"$HOST/log" 2>&1 &
    until [ -s "$HOST/pid" ]; do sleep 0.05; done`,
};

const programsWithoutNodes = {
  ...programs,
  curl: "",
  npx: `[ "$2" = certs ] || exit 0; ${programs.npx}`,
  systemctl: `echo "$1 \${HOST##*/}" >>"$ROOT/events"`,
};

const checks = `
FAILING_HOST=2 deploy && exit 1
ssh root@10.0.0.1 sh /opt/myapp/create-service.sh myapp 2 $members <../myapp.secret && exit 1
set -a; . ../1/etc/myapp/env
npx octopii members --timeout 60
`;

function prepare(root: string, template: Template): void {
  copyStarter({ directory: join(root, "project"), manager: "npm" }, template);
  const modules = join(repositoryRoot, "examples", template, "node_modules");
  symlinkSync(modules, join(root, "project/node_modules"));
  for (const name of privateFiles) writeFileSync(join(root, "project", name), "");
  mkdirSync(join(root, "bin"));
  for (const [name, code] of Object.entries(startsNodes ? programs : programsWithoutNodes))
    writeFileSync(join(root, "bin", name), `#!/bin/bash -e\n${code}\n`, { mode: 0o755 });
  for (const id of ids)
    for (const folder of ["opt", "etc/systemd/system", "var/lib"])
      mkdirSync(join(root, String(id), folder), { recursive: true });
}

async function followPage(template: Template, { skip }: TestContext): Promise<void> {
  skip(process.platform !== "linux" || !rsync || !curl, "It needs Linux, rsync and curl.");
  checkBuild();
  // This path is inserted before the unquoted /opt and /etc of the commands. It must have no
  // spaces, which TMPDIR may have.
  const root = mkdtempSync("/tmp/octopii-tutorial-");
  prepare(root, template);
  const hasToken = template === "core";
  const ports = await reservePorts(6);
  const env = {
    ...process.env,
    ...Object.fromEntries(ids.map((id) => [`HTTP_${id}`, String(ports[id + 2])])),
    ROOT: root,
    PATH: [join(root, "bin"), dirname(process.execPath), process.env.PATH].join(":"),
  };
  const options = { cwd: join(root, "project"), env, timeout: 840_000 };
  const run = (code: string) => promisify(execFile)("bash", ["-e", "-c", code], options);
  onTestFinished(async () => {
    await run("for id in 1 2 3; do HOST=$ROOT/$id SIGNAL=KILL systemctl stop; done");
    rmSync(root, { recursive: true, force: true });
  });
  const getCode = (wanted: string): string =>
    blocks
      .flatMap(({ language, code }) => (language === wanted ? code : []))
      .filter((code) => hasToken || !code.includes("ADMIN_TOKEN"))
      .join("")
      .replace(/10\.0\.0\.(\d):7001/g, (_, id) => `127.0.0.1:${ports[id - 1]}`);
  const read = (path: string): string => readFileSync(join(root, path), "utf8");

  const { stdout } = await run(getCode("sh") + checks);

  if (startsNodes)
    for (const port of ports.slice(0, 3)) expect(stdout).toContain(`127.0.0.1:${port}`);
  const onEachHost = (step: string) => ids.map((id) => `${step} ${id}`);
  const check = template === "starter" ? ["check"] : [];
  const setUp = ["install", "enable", ...(hasToken ? ["restart"] : [])].flatMap(onEachHost);
  const deploy = [...check, ...onEachHost("install"), ...onEachHost("restart")];
  const failedDeploy = [...check, "install 1", "install 2"];
  expect(read("events").trim().split("\n")).toEqual([...setUp, ...deploy, ...failedDeploy]);
  const token = hasToken ? read("myapp-admin.env") : "";
  expect(read("1/etc/myapp/env").replaceAll(join(root, "1"), "")).toBe(getCode("ini") + token);
  if (hasToken) {
    expect(token).toMatch(/^ADMIN_TOKEN=.{36}\n$/);
    expect(statSync(join(root, "1/etc/myapp/env")).mode & 0o777).toBe(0o600);
  }
  expect(privateFiles.filter((name) => existsSync(join(root, "1/opt/myapp", name)))).toEqual([]);
  expect(statSync(join(root, "1/etc/myapp/secret")).mode & 0o777).toBe(0o600);
}

it.for(["core", "starter"] as const)(
  "sets up three hosts, and installs a change before it stops a node (%s)",
  { timeout: 900_000 },
  followPage,
);
