import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { findProgram } from "../../shared/find-program.js";
import { describeFailure, run, scriptCommand } from "../../shared/run.js";
import { findSkipReason, ImageStore } from "../images.js";
import { toolPath } from "../shell.js";

const programs = [
  ...["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl"],
  ...["helm", "containerd", "ctr", "crun", "catatonit", "dnsmasq", "ip"],
];
const options = { output: "capture", timeoutMs: 1_200_000 } as const;

/** Builds our image, the starter's, and one that holds a pod's namespaces. Returns the archives. */
async function buildImages(directory: string): Promise<string[]> {
  const images = new ImageStore();
  onTestFinished(() => images.close(), 300_000);
  await images.buildOctopii();

  const starter = join(directory, "starter");
  const env = { NODE_EXTRA_CA_CERTS: process.env.OCTOPII_TEST_EXTRA_CA_CERTS };
  const createApp = scriptCommand("tools/install/create-app.ts", starter, "--template=starter");
  const created = await run(...createApp, { ...options, env });
  expect(describeFailure(created), created.output).toBeNull();
  await images.build("starter", starter);

  const pause = join(directory, "pause");
  cpSync(findProgram("catatonit") as string, join(pause, "init"), { dereference: true });
  const dockerfile = 'FROM scratch\nCOPY init /\nENTRYPOINT ["/init", "-P"]\n';
  writeFileSync(join(pause, "Dockerfile"), dockerfile);
  await images.build("pause", pause);

  const archives: string[] = [];
  for (const name of ["octopii", "starter", "pause"]) {
    const archive = join(directory, `${name}.tar`);
    await images.save(name, archive);
    archives.push(archive);
  }
  return archives;
}

it("runs the chart and its runbooks under a kubelet", { timeout: 1_740_000 }, async ({ skip }) => {
  const skipReason = findSkipReason(...programs);
  skip(skipReason !== undefined, skipReason);
  skip(!existsSync("/usr/lib/cni/bridge"), "Debian's containernetworking-plugins is missing.");
  const isolate = join(import.meta.dirname, "../kubernetes/isolate.sh");
  const env = { PATH: toolPath };
  const probe = await run(isolate, ["true"], { ...options, env });
  skip(probe.code !== 0, `Cannot create the namespaces: ${probe.output}`);

  const directory = mkdtempSync(join(tmpdir(), "octopii-kubelet-"));
  onTestFinished(() => rmSync(directory, { recursive: true, maxRetries: 5 }), 300_000);
  const archives = await buildImages(directory);
  const script = scriptCommand("tools/deploy/kubernetes/run-runbooks.ts", directory, ...archives);
  const { stdout, output } = await run(isolate, script.flat(), { ...options, env });
  expect(stdout.trimEnd().split("\n"), output.slice(-20_000)).toEqual([
    "install",
    "upgrade",
    "scale from 3 to 5",
    "scale from 5 to 3",
    "lost volume",
    "restore",
    "recover",
    "reinstall",
    "second release",
    "scale from 1 to 3",
    "scale from 3 to 1",
    "restore a continuous backup",
    "application",
  ]);
});
