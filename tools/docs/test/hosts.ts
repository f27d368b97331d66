import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { onTestFinished } from "vitest";
import { checkBuild } from "../../../packages/extensions/cli/test/support/program.ts";
import type { Template } from "../../install/copy-starter.ts";
import { copyTemplate } from "../../install/test/template-project.ts";

/** Replaces `systemctl` for the service `myapp` of `$HOST`, and logs each call in `events`. */
export const controlService = `echo "$1 \${HOST##*/}" >>"$ROOT/events"
    if [ -f "$HOST/pid" ]; then kill -"\${SIGNAL:-TERM}" "$(cat "$HOST/pid")"; fi
    while [ -f "$HOST/pid" ]; do sleep 0.05; done
    [ "$1" != stop ] || exit 0
    setting() { sed -n "s/^$1=//p" "$HOST/etc/systemd/system/myapp.service"; }
    set -a; for file in $(setting EnvironmentFile); do . "$file"; done
    port=PORT_$OCTOPII_ID; PORT=\${!port}; HTTP_HOST=127.0.0.1
    cd "$(setting WorkingDirectory)"
    ($(setting ExecStart) & echo $! >"$HOST/pid"; wait; rm "$HOST/pid") >>"$HOST/log" 2>&1 &
    until [ -s "$HOST/pid" ]; do sleep 0.05; done`;

export interface Hosts {
  /** Has the folder `project`, and one folder for each host. Scripts know it as `$ROOT`. */
  readonly root: string;
  /** A free port for each node. The HTTP port of node N is in `$PORT_N`. */
  readonly ports: readonly number[];
  /** Runs a script with `bash -e` in the project's folder. */
  readonly run: (code: string) => Promise<{ stdout: string; stderr: string }>;
}

/**
 * Copies a template, and creates a folder for each host, until the end of the current test.
 * @param programs - Bash scripts that replace the programs with their names.
 */
export async function createHosts(
  template: Template,
  ids: readonly number[],
  programs: Readonly<Record<string, string>>,
): Promise<Hosts> {
  checkBuild();
  // This path is inserted before the unquoted /opt and /etc of the commands. It must have no
  // spaces, which TMPDIR may have.
  const root = mkdtempSync("/tmp/octopii-hosts-");
  const cwd = copyTemplate(template, join(root, "project"));
  mkdirSync(join(root, "bin"));
  for (const [name, code] of Object.entries({ ...programs, "control-service": controlService }))
    writeFileSync(join(root, "bin", name), `#!/bin/bash -e\n${code}\n`, { mode: 0o755 });
  for (const id of ids)
    for (const folder of ["opt", "etc/systemd/system", "var/lib"])
      mkdirSync(join(root, String(id), folder), { recursive: true });
  const ports = await reservePorts(ids.length);
  const httpPorts = await reservePorts(ids.length);
  const env = {
    ...process.env,
    ...Object.fromEntries(ids.map((id, i) => [`PORT_${id}`, String(httpPorts[i])])),
    ROOT: root,
    PATH: [join(root, "bin"), dirname(process.execPath), process.env.PATH].join(":"),
  };
  const run = (code: string) =>
    promisify(execFile)("bash", ["-e", "-c", code], { cwd, env, timeout: 840_000 });
  onTestFinished(async () => {
    await run(
      `for id in ${ids.join(" ")}; do HOST=$ROOT/$id SIGNAL=KILL control-service stop; done`,
    );
    rmSync(root, { recursive: true, force: true });
  });
  return { root, ports, run };
}
