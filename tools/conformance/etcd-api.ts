import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exitWithUsageError } from "../shared/command-line.js";
import { formatSeconds } from "../shared/tally.js";
import { runEtcdctl, runNodeClient, runPythonClient } from "./etcd-api/clients.js";
import { runDifferential } from "./etcd-api/differential.js";
import { runKubernetes } from "./etcd-api/kubernetes.js";
import type { PartContext } from "./etcd-api/part.js";
import { runRobustness } from "./etcd-api/robustness.js";
import { runStorage } from "./etcd-api/storage.js";
import type { Report } from "./report.js";

const parts: Readonly<Record<string, (context: PartContext) => Promise<void>>> = {
  differential: runDifferential,
  kubernetes: runKubernetes,
  storage: runStorage,
  robustness: runRobustness,
  etcdctl: runEtcdctl,
  node: runNodeClient,
  python: runPythonClient,
};

/**
 * Runs other projects' programs against etcd-api/fixture, which implements on the store as much of
 * etcd's API as they use. Runs the named parts, or all of them.
 */
export async function runParts(
  names: readonly string[],
  options: Pick<PartContext, "seed" | "rounds">,
  report: Report,
): Promise<void> {
  for (const name of names)
    if (!Object.hasOwn(parts, name))
      exitWithUsageError(`Unknown part "${name}". Choose from ${Object.keys(parts).join(", ")}.`);
  // Exiting kills the servers.
  process.once("SIGINT", () => process.exit(130)).once("SIGTERM", () => process.exit(143));
  const root = mkdtempSync(join(tmpdir(), "octopii-etcd-api-"));
  process.once("exit", () => rmSync(root, { recursive: true, force: true, maxRetries: 3 }));
  for (const [part, run] of Object.entries(parts)) {
    if (names.length > 0 && !names.includes(part)) continue;
    const startedAt = performance.now();
    let current = "setup";
    try {
      await run({
        ...options,
        directory: mkdtempSync(join(root, part)),
        async check(name, runCase) {
          current = name;
          await runCase();
          report.passed();
        },
        note: (text) => report.note(`${part}: ${text}`),
        skip: (reason) => report.note(`${part}: skipped, because ${reason}`),
      });
    } catch (error) {
      report.failed(`${part}: ${current}`, (error as Error).message);
    }
    report.note(`${part}: ${formatSeconds(performance.now() - startedAt)}`);
  }
}
