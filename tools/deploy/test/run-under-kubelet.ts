import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { onTestFinished, type TestContext } from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { run, scriptCommand } from "../../shared/run.ts";
import { findSkipReason, ImageStore } from "../images.ts";
import { toolPath } from "../shell.ts";

const programs = [
  ...["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl"],
  ...["helm", "containerd", "ctr", "crun", "catatonit", "dnsmasq", "ip"],
];
const options = { timeoutMs: 1_200_000 } as const;

/** Builds the images of a test's pods, and returns their names. */
type Build = (images: ImageStore, directory: string) => Promise<string[]>;

/** Builds the test's images, and one that holds a pod's namespaces. Returns the archives. */
async function buildImages(directory: string, build: Build): Promise<string[]> {
  const images = new ImageStore();
  onTestFinished(() => images.close(), 300_000);
  const names = await build(images, directory);

  const pause = join(directory, "pause");
  cpSync(findProgram("catatonit") as string, join(pause, "init"), { dereference: true });
  const dockerfile = 'FROM scratch\nCOPY init /\nENTRYPOINT ["/init", "-P"]\n';
  writeFileSync(join(pause, "Dockerfile"), dockerfile);
  await images.build("pause", pause);

  const archives: string[] = [];
  for (const name of [...names, "pause"]) {
    const archive = join(directory, `${name}.tar`);
    await images.save(name, archive);
    archives.push(archive);
  }
  return archives;
}

/**
 * Runs a script of ../kubernetes in namespaces of its own, or skips the test if it cannot.
 * Returns the lines of its stdout, and the end of all its output.
 */
export async function runUnderKubelet(
  { skip }: TestContext,
  file: string,
  build: Build,
): Promise<{ lines: string[]; output: string }> {
  const skipReason = findSkipReason(...programs);
  skip(skipReason !== undefined, skipReason);
  skip(!existsSync("/usr/lib/cni/bridge"), "Debian's containernetworking-plugins is missing.");
  const isolate = join(import.meta.dirname, "../kubernetes/isolate.sh");
  const env = { PATH: toolPath };
  const probe = await run(isolate, ["true"], { ...options, env });
  skip(probe.code !== 0, `Cannot create the namespaces: ${probe.output}`);

  const directory = createTestDirectory();
  const archives = await buildImages(directory, build);
  const script = scriptCommand(`tools/deploy/kubernetes/${file}`, directory, ...archives);
  const { stdout, output } = await run(isolate, script.flat(), { ...options, env });
  return { lines: stdout.trimEnd().split("\n"), output: output.slice(-20_000) };
}
