import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { findProgram } from "../../shared/find-program.js";
import { repositoryRoot } from "../../shared/root.js";

/** When the first process of a PID namespace exits, the kernel ends all the others. */
const isolate = ["--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"];

it("keeps the data of the StatefulSet through restarts, scaling, a restore and a recovery", {
  timeout: 900_000,
}, async ({ skip }) => {
  const dnsmasq =
    findProgram("dnsmasq") ?? skip("dnsmasq is not installed. Run .ci/install-tools.");
  skip(findProgram("helm") === null, "helm is not installed. Run .ci/install-tools.");
  const env = { ...process.env, PATH: `${process.env.PATH}:${dirname(dnsmasq)}:/usr/sbin:/sbin` };
  const links = "ip link add name hub type bridge && ip link add name a type veth peer name b";
  const probe = spawnSync("unshare", [...isolate, "sh", "-c", links], { env, encoding: "utf8" });
  skip(probe.status !== 0, `Namespaces need Linux, root and ip: ${probe.error ?? probe.stderr}`);

  const directory = mkdtempSync(join(tmpdir(), "octopii-rehearsal-"));
  const script = [process.execPath, "--import", "tsx", "tools/deploy/rehearse.ts"];
  const child = spawn("unshare", [...isolate, ...script, directory, dnsmasq], {
    cwd: repositoryRoot,
    env,
  });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
    rmSync(directory, { recursive: true });
  });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), closed]);
  expect(stdout.trimEnd().split("\n"), stderr.slice(-20_000)).toEqual([
    "parallel start: voters 1 2 3",
    "new IP addresses: voters 1 2 3",
    "rolling restart: voters 1 2 3",
    "lost volume: voters 1 2 3",
    "scale to 5: voters 1 2 3 4 5",
    "scale to 3: voters 1 2 3",
    "scale to 4: voters 1 2 3 4",
    "restore: voters 1 2 3",
    "recover: voters 1 2 3",
  ]);
});
