import type { Transition } from "../../src/configuration/change.ts";
import type { MemberChange } from "../../src/configuration/index.ts";
import type { ConfigurationChange } from "../../src/index.ts";
import type { RaftCoreConfig } from "../../src/options.ts";
import { type ClusterSetup, SimulatedCluster } from "./cluster.ts";
import type { SimulatedReplica } from "./replica.ts";
import type { SeededRandom } from "./seeded-random.ts";
import { Violation } from "./violation.ts";

/**
 * One step of a schedule. The random numbers `a` and `b` are interpreted against the current state,
 * so any subsequence of a schedule is also a valid schedule.
 */
export interface Action {
  readonly name: ActionName;
  readonly a: number;
  readonly b: number;
}

const pick = <Value>(values: readonly Value[], at: number): Value | undefined =>
  values[at % values.length];
const pickReplica = (cluster: SimulatedCluster, { a }: Action): SimulatedReplica =>
  pick(cluster.replicas, a) as SimulatedReplica;
/** Usually picks a leader, because other nodes reject most requests. */
const pickLeader = (cluster: SimulatedCluster, action: Action): SimulatedReplica =>
  (action.b % 8 === 0 ? undefined : pick(cluster.leaders(), action.a)) ??
  pickReplica(cluster, action);
/** Usually picks one of the oldest packets, so that the cluster makes progress. */
const pickPacket = ({ packets }: SimulatedCluster, { a, b }: Action): number =>
  a % (b % 4 === 0 ? packets.length : Math.min(packets.length, 4));
/** Sometimes skips the step, so that the next one handles several inputs. */
const stepUnlessLate = (replica: SimulatedReplica | null, { b }: Action): void => {
  if (b % 5 !== 0) replica?.step();
};

/**
 * Usually restarts the other nodes, which erases their memory of the leader's lease, then makes one
 * of them campaign.
 */
function forceElection(cluster: SimulatedCluster, old: SimulatedReplica, { a }: Action): void {
  const others = cluster.replicas.filter((replica) => replica !== old);
  for (const replica of others) {
    if (a % 4 === 0) continue;
    replica.crash(a % 3);
    replica.start();
  }
  const rival = pick(others, a >> 3);
  if (rival === undefined) return;
  rival.inbox.campaign = true;
  rival.step();
}

const kinds: readonly MemberChange["type"][] = [
  "addVoter",
  "addVoter",
  "addLearner",
  "removeNode",
  "updateNode",
];

function createChange(cluster: SimulatedCluster, { a, b }: Action): ConfigurationChange {
  const step = (draw: number): MemberChange => ({
    type: pick(kinds, draw >> 4) as MemberChange["type"],
    nodeId: 1 + (draw % cluster.replicas.length),
  });
  if (a % 6 === 0) return { transition: "auto", changes: [] };
  const transition = pick<Transition>(
    ["auto", "auto", "implicit", "explicit"],
    a >> 8,
  ) as Transition;
  const changes = Array.from({ length: 1 + (b % 3) }, (_, at) => step((a ^ (b << at)) >>> at));
  return { transition, changes };
}

const actions = {
  deliver: (cluster, action) =>
    stepUnlessLate(cluster.deliver(pickPacket(cluster, action)), action),
  lose: (cluster, action) => cluster.lose(pickPacket(cluster, action)),
  duplicate: (cluster, action) => cluster.duplicate(pickPacket(cluster, action)),
  write: (cluster, action) => {
    const replica = pickReplica(cluster, action);
    for (let count = 1 + (action.b % 2); count > 0; count--) replica.completeWrite();
    stepUnlessLate(replica, action);
  },
  work: (cluster, action) => {
    const replica = pickReplica(cluster, action);
    replica.work();
    stepUnlessLate(replica, action);
  },
  fetch: (cluster, action) => {
    pickReplica(cluster, action).completeFetch();
    stepUnlessLate(pickReplica(cluster, action), action);
  },
  time: (cluster, { a, b }) => cluster.advance((1 + (a % 8)) / 8, (id) => b % 16 === id),
  propose: (cluster, action) => {
    const replica = pickLeader(cluster, action);
    replica.propose(Array.from({ length: 1 + (action.b % 3) }, () => cluster.command()));
    stepUnlessLate(replica, action);
  },
  read: (cluster, action) => {
    const replica = action.b % 2 === 0 ? pickLeader(cluster, action) : pickReplica(cluster, action);
    replica.read(action.b % 4 < 3);
    stepUnlessLate(replica, action);
  },
  crash: (cluster, action) => pickReplica(cluster, action).crash(action.b % 4),
  bounce: (cluster, action) => {
    pickReplica(cluster, action).crash(action.b % 4);
    pickReplica(cluster, action).start();
  },
  restart: (cluster, { a }) => {
    pick(
      cluster.replicas.filter(({ core }) => core === null),
      a,
    )?.start();
  },
  partition: (cluster, { a }) => {
    cluster.cut = new Set(
      cluster.replicas.filter(({ id }) => ((a >> id) & 1) === 1).map(({ id }) => id),
    );
  },
  isolate: (cluster, action) => {
    cluster.cut = new Set([pickLeader(cluster, action).id]);
  },
  heal: (cluster) => {
    cluster.cut = new Set();
  },
  change: (cluster, action) => {
    const replica = pickLeader(cluster, action);
    cluster.change(replica, createChange(cluster, action), action.b % 2 === 0);
    replica.step();
  },
  transfer: (cluster, action) => {
    const replica = pickLeader(cluster, action);
    replica.inbox.transferTo = 1 + (action.b % cluster.replicas.length);
    replica.step();
  },
  campaign: (cluster, action) => {
    pickReplica(cluster, action).inbox.campaign = true;
    pickReplica(cluster, action).step();
  },
  forget: (cluster, action) => {
    pickReplica(cluster, action).inbox.forgetLeader = true;
    pickReplica(cluster, action).step();
  },
  unreachable: (cluster, action) => {
    const replica = pickLeader(cluster, action);
    replica.inbox.unreachable.push(1 + (action.b % cluster.replicas.length));
    replica.step();
  },
  snapshot: (cluster, action) => pickReplica(cluster, action).takeSnapshot(action.b % 4),
  store: (cluster, action) => {
    pickReplica(cluster, action).finishSnapshot();
    stepUnlessLate(pickReplica(cluster, action), action);
  },
  settle: (cluster, { a }) => cluster.settle(1 + (a % 6)),
  tickAll: (cluster) => {
    for (let tick = 0; tick < 4; tick++) {
      cluster.advance(1, () => false);
      cluster.settle(3);
    }
  },
  /**
   * Isolates a leader and keeps issuing lease reads on it while the others elect a new leader and
   * write.
   */
  depose: (cluster, action) => {
    const old = pickLeader(cluster, action);
    cluster.cut = new Set([old.id]);
    if (action.b % 3 === 0) forceElection(cluster, old, action);
    const length = 8 * (4 + (action.b % 12));
    for (let part = 0; part < length; part++) {
      cluster.advance(1 / 8, () => false);
      cluster.settle(8);
      for (const leader of cluster.leaders())
        if (leader !== old) leader.propose([cluster.command()]);
      for (const leader of cluster.leaders()) leader.step();
      cluster.settle(4);
      old.read(true);
      old.step();
    }
  },
} satisfies Record<string, (cluster: SimulatedCluster, action: Action) => void>;

export type ActionName = keyof typeof actions;

/** The relative frequency of each action. */
export type Weights = Readonly<Partial<Record<ActionName, number>>>;

export const baseWeights: Weights = {
  ...{
    deliver: 44,
    lose: 3,
    duplicate: 3,
    write: 18,
    work: 10,
    fetch: 3,
    time: 12,
    propose: 8,
    read: 3,
    settle: 2,
    tickAll: 2,
  },
  ...{
    crash: 1,
    restart: 2,
    partition: 1,
    heal: 1,
    transfer: 0.5,
    campaign: 0.7,
    forget: 0.3,
    unreachable: 0.5,
  },
};

/** A complete run: the cluster setup and the actions. */
export interface Schedule {
  readonly setup: ClusterSetup;
  readonly actions: readonly Action[];
}

export function drawActions(random: SeededRandom, weights: Weights, count: number): Action[] {
  const names = Object.keys(weights) as ActionName[];
  const total = names.reduce((sum, name) => sum + (weights[name] ?? 0), 0);
  const draw = (): ActionName => {
    let at = (random.uint32() / 2 ** 32) * total;
    for (const name of names) {
      at -= weights[name] ?? 0;
      if (at < 0) return name;
    }
    return "deliver";
  };
  return Array.from({ length: count }, () => ({
    name: draw(),
    a: random.uint32() >>> 1,
    b: random.uint32() >>> 1,
  }));
}

/** Picks random options with limits low enough to be reached. */
export function drawOptions(
  random: SeededRandom,
  given: Partial<RaftCoreConfig>,
): Partial<RaftCoreConfig> {
  const electionTicks = random.pick([3, 4, 6]);
  const checkQuorum = random.chance(0.75);
  return {
    electionTicks,
    heartbeatTicks: random.pick([1, 1, 2]),
    preVote: random.chance(0.6),
    checkQuorum,
    electionDelayTicks: random.pick([0, 0, 2]),
    leaseReads: checkQuorum && random.chance(0.5),
    maxClockDrift: random.pick([0, 0.1, 0.3]),
    maxAppendBytes: random.pick([1, 60, 1000]),
    maxInflightMessages: random.pick([1, 2, 100]),
    maxEagerAppends: random.pick([1, 2, 4]),
    maxInflightBytes: random.pick([1, 100, 10_000]),
    maxEntryBytes: 100,
    maxUncommittedBytes: random.pick([300, 2000, 100_000]),
    maxCacheBytes: random.pick([1, 800, 100_000]),
    maxApplyBytes: random.pick([1, 40, 1000]),
    maxPendingReads: random.pick([1, 3, 100]),
    ...given,
  };
}

/** Picks clock rates that differ by at most `maxClockDrift`. */
export function drawClockRates(
  random: SeededRandom,
  nodes: number,
  { maxClockDrift = 0 }: Partial<RaftCoreConfig>,
): number[] {
  const slowest = Math.sqrt(1 - maxClockDrift);
  return Array.from({ length: nodes }, () => random.pick([slowest, 1, 1 / slowest]));
}

export function act(cluster: SimulatedCluster, action: Action): void {
  actions[action.name](cluster, action);
}

/** Runs a schedule and then checks liveness. Returns the violation, or null. */
export function runSchedule(
  { setup, actions: list }: Schedule,
  onEnd?: (cluster: SimulatedCluster) => void,
): Violation | null {
  try {
    const cluster = new SimulatedCluster(setup);
    for (const action of list) act(cluster, action);
    cluster.recover(150 * (setup.options.electionTicks ?? 10));
    onEnd?.(cluster);
    return null;
  } catch (error) {
    if (error instanceof Violation) return error;
    return new Violation(
      `the test itself threw: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`,
    );
  }
}
