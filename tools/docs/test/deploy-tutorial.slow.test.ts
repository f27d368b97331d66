// Runs the `sh` blocks of docs/tutorial/deploy.md with the project of each tutorial.
// A host is a folder. The programs below replace those that need root, systemd or a network.
// Real nodes take a minute of CPU time, so they start only if `OCTOPII_TEST_LONG` is set.

import { existsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, type TestContext } from "vitest";
import { program } from "../../../packages/extensions/cli/test/support/program.ts";
import type { Template } from "../../install/copy-starter.ts";
import { readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { parseCodeBlocks } from "../code-blocks.ts";
import { controlService, createHosts } from "./hosts.ts";

const page = "docs/tutorial/deploy.md";
const blocks = parseCodeBlocks(page);
const rsync = findProgram("rsync");
const curl = findProgram("curl");
const ids = [1, 2, 3];
const startsNodes = Boolean(process.env.OCTOPII_TEST_LONG);
const privateFiles = [".env", "secret.env", "aws.env", "shop.secret", "web.key", "shop.backup"];

const programs = {
  ssh: `export HOST=$ROOT/\${1##*.}; shift
    unset OCTOPII_SECRET_FILE OCTOPII_MEMBERS
    exec sh -c "$(echo "$*" | sed -E "s#([ =])(/opt/|/etc/|/mnt/)#\\1$HOST\\2#g")"`,
  rsync: `target=\${!#}; host=\${target%%:*}; host=$ROOT/\${host##*.}; folder=$host\${target#*:}
    "${rsync}" "\${@:1:$#-1}" "$folder"
    sed -Ei "s#/(etc|opt|var)/#$host&#g" "$folder/create-service.sh"`,
  curl: `host=\${2%%:*}; port=PORT_\${host##*.}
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
  mountpoint: "",
  systemctl: controlService,
};

const programsWithoutNodes = {
  ...programs,
  curl: "",
  npx: `[ "$2" = certs ] || exit 0; ${programs.npx}`,
  systemctl: `echo "$1 \${HOST##*/}" >>"$ROOT/events"`,
};

const checks = `
FAILING_HOST=2 deploy && exit 1
(npx() { [ "$2" != status ]; }; deploy) && exit 1
(ssh() { :; }; rsync() { :; }; npm() { :; }; npx() { ((++calls < 2)); }; deploy) && exit 1
ssh root@10.0.0.1 sh /opt/myapp/create-service.sh myapp 2 $members <../myapp.secret && exit 1
set -a; . ../1/etc/myapp/env
npx octopii members --timeout 60
`;

async function followPage(template: Template, { skip }: TestContext): Promise<void> {
  skip(process.platform !== "linux" || !rsync || !curl, "It needs Linux, rsync and curl.");
  const { root, ports, run } = await createHosts(
    template,
    ids,
    startsNodes ? programs : programsWithoutNodes,
  );
  for (const name of privateFiles) writeFileSync(join(root, "project", name), "");
  const hasToken = template === "core";
  const getCode = (wanted: string): string =>
    blocks
      .flatMap(({ language, code }) => (language === wanted ? code : []))
      .filter((code) => hasToken || !code.includes("ADMIN_TOKEN"))
      .join("")
      .replace(/10\.0\.0\.(\d):7001/g, (_, id) => `127.0.0.1:${ports[id - 1]}`);
  const read = (path: string): string => readText(root, path);

  const { stdout } = await run(getCode("sh") + checks);

  if (startsNodes) for (const port of ports) expect(stdout).toContain(`127.0.0.1:${port}`);
  const onEachHost = (step: string) => ids.map((id) => `${step} ${id}`);
  const check = template === "starter" ? ["check"] : [];
  const setUp = ["install", "enable", "restart", ...(hasToken ? ["restart"] : [])].flatMap(
    onEachHost,
  );
  const deploy = [...check, ...onEachHost("install"), ...onEachHost("restart")];
  const failedDeploy = [...check, "install 1", "install 2"];
  const refusedDeploy = [...check, ...onEachHost("install")];
  expect(read("events").trim().split("\n")).toEqual([
    ...setUp,
    ...deploy,
    ...failedDeploy,
    ...refusedDeploy,
  ]);
  const token = hasToken ? read("myapp-admin.env") : "";
  const backup = "OCTOPII_BACKUP=/mnt/backup/myapp\nOCTOPII_BACKUP_PER_NODE=true\n";
  expect(read("1/etc/myapp/env").replaceAll(join(root, "1"), "")).toBe(
    getCode("ini") + backup + token,
  );
  for (const id of ids)
    expect(existsSync(join(root, `${id}/mnt/backup/myapp/head`))).toBe(startsNodes);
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
