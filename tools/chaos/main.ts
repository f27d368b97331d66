/** One chaos run. Start it with `createChaosCommand`, which passes the options as JSON. */
import { cpSync, lstatSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../packages/core/src/index.ts";
import { createRandom } from "../../packages/testkit/testing/src/random/seeded-random.ts";
import { findHealthyLeader, startCluster } from "./cluster.ts";
import type { RunOptions } from "./command.ts";
import { faults } from "./faults.ts";
import { describeError, History } from "./history.ts";
import { Nemesis, waitFor } from "./nemesis.ts";
import { StoreWorkload } from "./store-workload.ts";
import { TypedWorkload } from "./typed-workload.ts";
import { listClientOptions, type Workload } from "./workload.ts";

const { minutes, seed, isTyped, directory, isolationProblem, ...controls } = JSON.parse(
  process.argv[2] ?? "",
) as RunOptions;
// The exit handler kills the nodes. The first process of a PID namespace has no default handlers.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(130));

console.log(`Seed: ${seed}`);
const available = faults.filter(({ name, changes, probe }) => {
  const reason =
    changes !== undefined && isolationProblem !== null
      ? `it needs Linux namespaces and root (${isolationProblem})`
      : (probe?.() ?? null);
  if (reason !== null) console.log(`Skipped ${name}: ${reason}`);
  return reason === null;
});

mkdirSync(directory, { recursive: true });
const historyFile = join(directory, "history.jsonl");
const history = new History(historyFile);
const random = createRandom(seed);
const cluster = await startCluster(directory, isolationProblem === null, isTyped);
const workload = await createWorkload();
const nemesis = new Nemesis(cluster, workload, history);
try {
  await waitFor(history, () => findHealthyLeader(cluster));
  workload.start();
  await nemesis.run(available, minutes, random.fork("nemesis"));
  await workload.finish();
} catch (error) {
  history.fail(describeError(error));
}
await workload.close();
await cluster.close();
history.close();

const faultCounts = available.map(({ name }) => `${name} ${nemesis.counts.get(name) ?? 0}`);
console.log(`Faults: ${faultCounts.join(", ")}
${workload.describeCounts()}
Slowest recovery: ${(nemesis.slowestRecoveryMs / 1_000).toFixed(1)} s
History: ${historyFile}`);
const run = `${(history.elapsedMs / 60_000).toFixed(1)} minutes with seed ${seed}`;
if (history.violation === null) {
  console.log(`PASSED after ${run}: ${workload.properties}`);
} else {
  const [summary, ...details] = history.violation.split("\n");
  console.log([...details, `FAILED after ${run}: ${summary}`].join("\n"));
  process.exitCode = 1;
  // The nodes' file systems disappear with the mount namespace. `cpSync` throws for a socket.
  const filter = (path: string) => !lstatSync(path).isSocket();
  if (isolationProblem === null)
    for (const { data } of cluster.nodes) cpSync(data, `${data}-copy`, { recursive: true, filter });
}

async function createWorkload(): Promise<Workload> {
  const choices = random.fork("workload");
  if (!isTyped) return new StoreWorkload(cluster, history, choices, controls.hasStaleReads);
  const clients = await Promise.all(listClientOptions(cluster).map((options) => connect(options)));
  return new TypedWorkload(clients, history, choices, controls);
}
