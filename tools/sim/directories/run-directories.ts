import { runWithListener } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { isInLog } from "../../../packages/testkit/simulator/src/nemesis/lost-disks.ts";
import { toViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import { type ClusterPlan, isKept } from "../../../packages/testkit/simulator/src/plan/plan.ts";
import { makeWorld } from "../../../packages/testkit/simulator/src/run/cluster-run.ts";
import type {
  ClusterRunOptions,
  ClusterRunResult,
} from "../../../packages/testkit/simulator/src/run/options.ts";
import { Tracer } from "../../../packages/testkit/simulator/src/run/tracer.ts";
import type { World } from "../../../packages/testkit/testing/src/index.ts";
import { prepareWalrus } from "../../../packages/walrus/src/index.ts";
import { keyValueService } from "../workloads/key-value-service.ts";
import { DirectoryClients } from "./directory-clients.ts";
import { DirectoryCluster } from "./directory-cluster.ts";
import { directoryFaults, mountVoters } from "./directory-faults.ts";

/** The number of faults drawn, and those injected by kind. */
interface FaultCounts {
  drawn: number;
  readonly injected: Record<string, number>;
}

/**
 * Runs one seed in which node IDs have several directories. `runService` cannot, because its faults
 * and oracles identify a replica by its node ID. A failed check is returned as `failure`.
 */
export async function runDirectories(
  options: ClusterRunOptions,
  plan: ClusterPlan,
  isStandalone: boolean,
): Promise<ClusterRunResult> {
  await prepareWalrus();
  const { workload } = keyValueService(plan);
  const tracer = options.onTrace && new Tracer(options.onTrace, () => world.now(), workload);
  const world: World = makeWorld(options.seed, plan, tracer);
  const cluster = new DirectoryCluster(world, plan, isStandalone, tracer);
  const clients = new DirectoryClients(cluster, workload);
  const faults: FaultCounts = { drawn: 0, injected: {} };
  await runWithListener(cluster, async () => {
    try {
      await injectFaults(cluster, clients, faults);
      await checkRecovery(cluster, clients);
    } catch (error) {
      cluster.violation ??= toViolation(error);
    }
  });
  options.onHistory?.(clients.recorder.events);
  const { violation } = cluster;
  return {
    seed: options.seed,
    profile: options.profile ?? "directories",
    plan,
    nodes: plan.nodes,
    operations: clients.started,
    acknowledged: clients.acknowledged,
    faults: faults.injected,
    armed: {},
    changes: {},
    reached: { ...cluster.reached, machines: cluster.directories.length },
    last: { faults: faults.drawn, changes: 0, operations: clients.rounds },
    failure: violation && { oracle: violation.oracle, message: violation.message },
    events: world.events,
    virtualMs: Math.round(world.now()),
    hash: world.traceHash(),
  };
}

async function injectFaults(
  cluster: DirectoryCluster,
  clients: DirectoryClients,
  faults: FaultCounts,
): Promise<void> {
  const { world, plan, ids } = cluster;
  for (const id of ids) cluster.mount(cluster.add(id));
  // The first fault comes while the followers may still count by node ID.
  await cluster.require("the bootstrap", () => cluster.findVoter(1) !== undefined);
  clients.start();
  while (clients.rounds < plan.operations) {
    faults.drawn++;
    const random = world.random.fork(`fault ${faults.drawn}`);
    const [kind, inject] = random.pick(Object.entries(directoryFaults));
    if (ids.length > 1 && isKept(plan.keep.faults, faults.drawn)) {
      faults.injected[kind] = (faults.injected[kind] ?? 0) + 1;
      world.note("world", "fault", kind);
      if (random.chance(2, 3)) world.network.heal();
      cluster.isMisdelivering = cluster.isStandalone && random.chance(2, 3);
      await inject(cluster, random);
    }
    await cluster.wait(random.pick([10, 100, 300]));
  }
  cluster.isMisdelivering = false;
}

async function checkRecovery(cluster: DirectoryCluster, clients: DirectoryClients): Promise<void> {
  cluster.world.note("world", "recovery", "fault phase ended");
  await converge(cluster);
  await clients.requireService();
  if (cluster.ids.length >= 3) {
    // The leader may have begun a move for a process that has just stopped. That voter counts as
    // down until the move ends, so losing another disk now would exceed a minority.
    await converge(cluster);
    loseDisk(cluster);
    await cluster.require("the repair of a lost disk", () => hasConverged(cluster));
    await clients.requireService();
  }
  clients.checkHistory();
}

function converge(cluster: DirectoryCluster): Promise<void> {
  return cluster.require("convergence", () => {
    // A change that was still in a log may move a vote now.
    mountVoters(cluster);
    return hasConverged(cluster);
  });
}

/** Wipes a disk, or removes only its log, so that the node quarantines the rest. */
function loseDisk(cluster: DirectoryCluster): void {
  const random = cluster.world.random.fork("lost disk");
  const old = random.pick(cluster.running);
  const remains = [...old.process.disk.durableImage()].filter(([path]) => !isInLog(path));
  const directory = cluster.add(old.id);
  if (random.chance(1, 2)) directory.process.disk.restore(new Map(remains));
  cluster.mount(directory);
}

function hasConverged(cluster: DirectoryCluster): boolean {
  const { committedIndex } = cluster.oracle;
  const isCurrent = (id: number): boolean => {
    const status = cluster.findVoter(id)?.node?.status();
    if (status === undefined || status.isRecovering) return false;
    return status.appliedIndex === committedIndex && status.lastIndex === committedIndex;
  };
  return cluster.leader !== undefined && cluster.ids.every(isCurrent);
}
