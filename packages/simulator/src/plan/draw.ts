import { createRandom, type SeededRandom } from "@octopii/testing";
import { changesBeside, isDamaging } from "./kinds.js";
import type { ClusterPlan, Kept, NodeTuning } from "./plan.js";
import type { Profile } from "./profiles.js";
import { leaseSkew, settlePlan } from "./settle.js";

/**
 * How often nodes tick and leaders are heard: each so that an election begins after 200 to 240 ms of silence, and many fit into a run. Mostly
 * with few heartbeats, because what nodes at rest tell each other takes time to simulate and finds nothing.
 */
const paces = [
  { tickMs: 20, electionTicks: 10, heartbeatTicks: 1 },
  { tickMs: 40, electionTicks: 5, heartbeatTicks: 2 },
  { tickMs: 60, electionTicks: 4, heartbeatTicks: 1 },
  { tickMs: 60, electionTicks: 4, heartbeatTicks: 1 },
] as const;

const everything: Kept = { faults: null, changes: null, operations: null };

/**
 * Draws a plan. Everything comes from its own numbers, so overriding one value leaves the others as they were.
 * @param given - takes the place of what was drawn. @throws {RangeError} if it makes no sense.
 */
export function drawPlan(
  seed: number,
  profile: Profile,
  given: Partial<ClusterPlan> = {},
): ClusterPlan {
  const random = createRandom(`${seed}/plan`);
  const of = (name: string): SeededRandom => random.fork(name);
  const membership = of("membership");
  const learners = profile.changes.includes("learner")
    ? membership.pick([0, 0, 1, 2])
    : membership.pick([0, 0, 0, 1]);
  const clients = of("clients").between(2, 6);
  const keys = of("keys").between(1, 5);
  // Members that lose their logs rule changes of membership out, so most seeds go without.
  const mayDamage = profile.damageAlways || of("damage").chance(1, 4);
  const possible = mayDamage ? profile.faults : profile.faults.filter((kind) => !isDamaging(kind));
  const faults = drawSome(of("faults"), possible);
  if (faults.length === 0 && possible.length > 0) faults.push(of("one fault").pick(possible));
  const plan: ClusterPlan = {
    nodes: of("nodes").pick(profile.sizes),
    spares: learners + membership.pick([0, 1, 2, 3]),
    learners,
    clients,
    remoteClients: of("remote clients").pick([0, 0, 1, clients]),
    // What happens to one key at once must be few enough for all its orders to be tried.
    maxBurst: Math.min(of("bursts").pick([1, 4, 8, 16]), 4 * keys),
    keys,
    valueBytes: membership.pick([0, 0, 0, 4_000]),
    operations: drawOperations(of("operations"), profile.operations),
    faults,
    meanMsBetweenFaults: of("fault rate").pick([200, 600, 2_000]),
    changes: changesBeside(faults, drawSome(membership.fork("changes"), profile.changes)),
    meanMsBetweenChanges: membership.pick([100, 300, 1_000, 3_000]),
    meanMsBetweenShipments: of("shipments").pick([0, 0, 0, 200]),
    lossPerMillion: of("loss").pick([0, 0, 10_000, 100_000]),
    duplicatePerMillion: of("duplicates").pick([0, 0, 10_000, 300_000]),
    meanDelayMs: of("delay").pick([0.2, 1, 5]),
    streamWindowBytes: membership.pick([4_096, 256 * 1024]),
    flushMs: of("flushes").pick([0.15, 0.15, 2, 10]),
    electionDelays: membership.pick([[0], [0], [0, 5], [0, 3, 20]]),
    coreFirst: true,
    repairs: of("repairs").chance(1, 2),
    mixed: of("mixed").chance(1, 5),
    keep: everything,
    ...drawTuning(of("tuning")),
  };
  return settlePlan(
    { ...plan, ...profile.fixed, tuning: { ...plan.tuning, ...profile.tuning } },
    given,
  );
}

/** Mostly few: two short runs, each with dice of its own, find more than one that is twice as long. */
const drawOperations = (random: SeededRandom, [least, most]: readonly [number, number]): number =>
  random.between(least, random.between(least, most));

function drawTuning(random: SeededRandom): { maxClockSkew: number; tuning: NodeTuning } {
  const leaseReads = random.chance(1, 3);
  const maxClockDrift = random.pick([0.02, 0.1, 0.3]);
  const tuning = {
    ...random.fork("pace").pick(paces),
    ...drawLimits(random.fork("limits")),
    preVote: random.chance(3, 4),
    leaseReads,
    maxClockDrift,
    snapshotEntries: random.pick([0, 3, 20, 200]),
    snapshotBytes: 0,
    tailEntries: random.pick([0, 2, 50]),
    snapshotBytesPerSecond: random.pick([0, 2_000, 64 * 1024 * 1024]),
  };
  return {
    maxClockSkew: leaseReads ? leaseSkew(maxClockDrift) : random.pick([0, 1_000, 200_000]),
    tuning,
  };
}

/** Limits that nodes of one cluster may differ in. */
export function drawLimits(random: SeededRandom): Partial<NodeTuning> {
  return {
    logSegmentBytes: random.pick([4096, 16_384, 64 * 1024 * 1024]),
    maxCacheBytes: random.pick([1, 2000, 64 * 1024 * 1024]),
    maxAppendBytes: random.pick([1, 500, 1024 * 1024]),
    maxApplyBytes: random.pick([1, 4 * 1024 * 1024]),
    maxInflightMessages: random.pick([1, 4, 256]),
    maxEagerAppends: random.pick([1, 4, 1_000_000]),
  };
}

function drawSome<Kind>(random: SeededRandom, kinds: readonly Kind[]): Kind[] {
  // A third of all seeds has few kinds, and so much of each; the rest has about half of them.
  const [numerator, denominator] = random.pick([
    [1, 6],
    [1, 2],
    [1, 2],
  ] as const);
  return kinds.filter(() => random.chance(numerator, denominator));
}
