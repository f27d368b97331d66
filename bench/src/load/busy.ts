import { setTimeout as sleep } from "node:timers/promises";
import { createCoordinator } from "@octopii/coordination";
import { createRow, type Row } from "../row.js";
import { runIsolated } from "./isolated.js";
import {
  callRepeatedly,
  countFailures,
  type Figures,
  isSelected,
  type LoadCluster,
  type Progress,
  selectVariants,
  withLoadCluster,
} from "./load-cluster.js";
import { loadStore } from "./load-store.js";
import { overload } from "./overload.js";
import { time, waitFor } from "./timing.js";

const turnMs = 500;

const writeAndRead = ({ client }: LoadCluster) =>
  callRepeatedly(() => Promise.all([client.commands.put([0]), client.queries.has(0)]), 100);

const countRepeated = async ({ client }: LoadCluster, ids: string[]): Promise<number> => {
  const attempts = await Promise.all(ids.map((id) => client.jobs.wait(id)));
  return attempts.filter((attempt) => attempt !== 1).length;
};

async function busyLeader(cluster: LoadCluster): Promise<Figures> {
  const [leader, other] = cluster.nodes;
  const stop = writeAndRead(cluster);
  // A new cluster first records which code its members run.
  await sleep(1_500);
  await leader.call("slowDown", turnMs);
  const ms = await time(() => waitFor(async () => (await other.call("status")).leaderId > 1));
  await sleep(2_000);
  return { handover: [ms, "ms", 5_000], failed: [countFailures(await stop()), "calls", 0] };
}

async function allBusy(cluster: LoadCluster): Promise<Figures> {
  const { nodes, client } = cluster;
  const durationMs = 20_000;
  const lock = await createCoordinator(client).lock("client");
  await Promise.all(nodes.map((node) => node.call("lock")));
  client.jobs.startWorker(loadStore, { concurrency: 3 });
  const jobs = await Promise.all([1, 2, 3].map(() => client.jobs.enqueue("wait", durationMs)));
  const { term } = await nodes[0].call("status");
  await Promise.all(nodes.map((node) => node.call("slowDown", turnMs)));
  const stop = writeAndRead(cluster);
  await sleep(durationMs);
  const [samples, repeated] = await Promise.all([stop(), countRepeated(cluster, jobs)]);
  const lost = [
    lock.signal.aborted,
    ...(await Promise.all(nodes.map((node) => node.call("hasLostLock")))),
  ];
  const elections = (await nodes[0].call("status")).term - term;
  await lock.release();
  return {
    "slowest-call": [Math.max(...samples.map(({ ms }) => ms)), "ms"],
    failed: [countFailures(samples), "calls", 0],
    "lost-locks": [lost.filter(Boolean).length, "of 4", 0],
    "repeated-jobs": [repeated, "of 3", 0],
    elections: [elections, "terms", 1],
  };
}

async function computingJobs(cluster: LoadCluster): Promise<Figures> {
  const { nodes, client } = cluster;
  const ids = await Promise.all(
    Array.from({ length: 60 }, () => client.jobs.enqueue("compute", 400)),
  );
  const stop = writeAndRead(cluster);
  await Promise.all(nodes.map((node) => node.call("work")));
  const repeated = await countRepeated(cluster, ids);
  return { repeated: [repeated, "of 60", 0], failed: [countFailures(await stop()), "calls", 0] };
}

async function snapshot({ nodes: [node] }: LoadCluster): Promise<Figures> {
  await node.call("fill", 100_000);
  const idleMs = await time(() => node.call("snapshot"));
  await node.call("fill", 1);
  await node.call("slowDown", 50);
  return { slowdown: [(await time(() => node.call("snapshot"))) / idleMs, "times", 5] };
}

async function waiters({ client }: LoadCluster): Promise<Figures> {
  const coordinator = createCoordinator(client);
  const locks = Array.from({ length: 2_001 }, () => coordinator.lock("wanted").catch(() => null));
  // The waiters join the queue and then share a session, which takes three writes each.
  await sleep(18_000);
  const before = await client.queries.revision();
  await sleep(10_000);
  const writes = (await client.queries.revision()) - before;
  await Promise.all([coordinator.close(), ...locks]);
  return { writes: [writes / 10, "a second for 2,000", 10] };
}

const workloads = {
  leader: busyLeader,
  "all-nodes": allBusy,
  overload,
  jobs: computingJobs,
  snapshot,
  waiters,
};

/** Measures a cluster whose processes also run an application, or get too many calls. */
export async function benchBusy(progress: Progress): Promise<Row[]> {
  const rows: Row[] = [];
  for (const transport of selectVariants(["tcp", "auto"] as const))
    for (const [workload, run] of Object.entries(workloads).filter(([name]) => isSelected(name))) {
      // It takes 13 minutes, and the leader's queue does not depend on the transport.
      if (workload === "overload" && transport !== "auto") continue;
      progress(`busy: ${workload}, ${transport}`);
      // Each engine gets one transport, because the two hardly interact.
      const engine = transport === "tcp" ? "lmdb" : "memory";
      const figures = await withLoadCluster({ size: 3, transport, engine }, (cluster) =>
        run(cluster, progress),
      );
      for (const [figure, [value, unit, goal, better = "less"]] of Object.entries(figures)) {
        const name = `busy/${transport}-${engine}-${workload}-${figure}`;
        rows.push(
          createRow({
            name,
            unit,
            better,
            samples: [value],
            ...(goal !== undefined && { goal }),
          }),
        );
      }
    }
  return isSelected("firewall") ? [...rows, ...(await runIsolated("recovery", progress))] : rows;
}
