import { createRandom, type SeededRandom } from "@octopii/testing";
import { causesDataLoss, filterCompatibleChanges } from "./kinds.ts";
import { applyOverrides, leaseSkew } from "./overrides.ts";
import type { ClusterPlan, KeptSteps, PlanTuning } from "./plan.ts";
import type { Profile } from "./profile.ts";

/**
 * Tick settings with an election timeout of 200 to 240 ms, so that a run has many elections. Most
 * send few heartbeats, because idle traffic is slow to simulate and finds nothing.
 */
const tickSettings = [
  { tickMs: 20, electionTicks: 10, heartbeatTicks: 1 },
  { tickMs: 40, electionTicks: 5, heartbeatTicks: 2 },
  { tickMs: 60, electionTicks: 4, heartbeatTicks: 1 },
  { tickMs: 60, electionTicks: 4, heartbeatTicks: 1 },
] as const;

const everything: KeptSteps = { faults: null, changes: null, operations: null };

/**
 * Draws a plan from the seed. Values come from separate random streams, so overriding one does not
 * change the others. Renaming a stream changes what every seed does.
 * @param given - overrides for the drawn values.
 * @throws {RangeError} if the overrides are invalid.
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
  // Data loss rules out membership changes, so most seeds exclude it.
  const mayLoseData = profile.alwaysAllowDataLoss || of("damage").chance(1, 4);
  const possible = mayLoseData
    ? profile.faults
    : profile.faults.filter((kind) => !causesDataLoss(kind));
  const faults = drawSome(of("faults"), possible);
  if (faults.length === 0 && possible.length > 0) faults.push(of("one fault").pick(possible));
  const plan: ClusterPlan = {
    nodes: of("nodes").pick(profile.sizes),
    spares: learners + membership.pick([0, 1, 2, 3]),
    learners,
    clients,
    remoteClients: of("remote clients").pick([0, 0, 1, clients]),
    // Limit the concurrency per key, so that the linearizability check stays feasible.
    maxBurst: Math.min(of("bursts").pick([1, 4, 8, 16]), 4 * keys),
    keys,
    valueBytes: membership.pick([0, 0, 0, 4_000]),
    operations: drawOperations(of("operations"), profile.operations),
    faults,
    meanMsBetweenFaults: of("fault rate").pick([200, 600, 2_000]),
    changes: filterCompatibleChanges(faults, drawSome(membership.fork("changes"), profile.changes)),
    meanMsBetweenChanges: membership.pick([100, 300, 1_000, 3_000]),
    meanMsBetweenShipments: of("shipments").pick([0, 0, 0, 200]),
    lossPerMillion: of("loss").pick([0, 0, 10_000, 100_000]),
    duplicatePerMillion: of("duplicates").pick([0, 0, 10_000, 300_000]),
    meanDelayMs: of("delay").pick([0.2, 1, 5]),
    streamWindowBytes: membership.pick([4_096, 256 * 1024]),
    meanSyncMs: of("flushes").pick([0.15, 0.15, 2, 10]),
    electionDelays: membership.pick([[0], [0], [0, 5], [0, 3, 20]]),
    coreFirst: true,
    repairs: of("repairs").chance(1, 2),
    mixed: of("mixed").chance(1, 5),
    keep: everything,
    ...drawTuning(of("tuning")),
  };
  return applyOverrides(
    { ...plan, ...profile.fixed, tuning: { ...plan.tuning, ...profile.tuning } },
    given,
  );
}

/** Favours short runs: two independent runs find more bugs than one of twice the length. */
const drawOperations = (random: SeededRandom, [least, most]: readonly [number, number]): number =>
  random.between(least, random.between(least, most));

function drawTuning(random: SeededRandom): { maxClockSkew: number; tuning: PlanTuning } {
  const leaseReads = random.chance(1, 3);
  const maxClockDrift = random.pick([0.02, 0.1, 0.3]);
  const tuning = {
    ...random.fork("pace").pick(tickSettings),
    ...drawLimits(random.fork("limits")),
    preVote: random.chance(3, 4),
    leaseReads,
    maxClockDrift,
    snapshotThreshold: random.pick([0, 3, 20, 200]),
    snapshotBytes: 0,
    trailingEntries: random.pick([0, 2, 50]),
    snapshotBytesPerSecond: random.pick([0, 2_000, 64 * 1024 * 1024]),
  };
  return {
    maxClockSkew: leaseReads ? leaseSkew(maxClockDrift) : random.pick([0, 1_000, 200_000]),
    tuning,
  };
}

/** Draws the limits that may differ between the nodes of one cluster. */
export function drawLimits(random: SeededRandom): Partial<PlanTuning> {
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
  // A third of the seeds use few kinds, and so each of them often. The rest use about half.
  const [numerator, denominator] = random.pick([
    [1, 6],
    [1, 2],
    [1, 2],
  ] as const);
  return kinds.filter(() => random.chance(numerator, denominator));
}
