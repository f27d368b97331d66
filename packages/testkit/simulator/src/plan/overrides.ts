import { anArray, boolean, integer, OptionValidator, type Rules, rule } from "@octopii/common";
import {
  causesDataLoss,
  changeKinds,
  faultKinds,
  filterCompatibleChanges,
  isMembershipChange,
  restartKinds,
  serverFaults,
  storeFaults,
} from "./kinds.ts";
import { type ClusterPlan, type KeptSteps, noBackgroundFaults, type PlanTuning } from "./plan.ts";

/** Larger clusters test nothing new. */
const maxNodes = 9;
/** The largest `maxClockDrift` that nodes accept. */
const maxDrift = 0.5;

/**
 * Returns the largest skew per clock, in parts per million, that keeps any two clocks within the
 * drift d that leases allow: (1 - d)(1 + d/2) < 1 - d/2.
 */
export const leaseSkew = (maxClockDrift: number): number =>
  Math.round((maxClockDrift / 2) * 1_000_000);

/**
 * Applies overrides, including individual tuning options, to a drawn plan. Drawn values that
 * conflict with an override are adjusted.
 * @throws {RangeError} listing every invalid value in `given`.
 */
export function applyOverrides(drawn: ClusterPlan, given: Partial<ClusterPlan>): ClusterPlan {
  validateValues(given).throwIfInvalid("simulation");
  validateCombination(given).throwIfInvalid("simulation");
  const plan = {
    ...drawn,
    ...adjustFaults(drawn, given),
    ...(overridesLimits(given) && { mixed: false }),
    ...defined(given),
  };
  const { spares, learners, faults, changes } = plan;
  // A single node must restart to accept a learner, which would disturb a run without faults.
  const staysAlone = plan.nodes === 1 && faults.length === 0 && given.learners === undefined;
  return {
    ...plan,
    spares: given.spares ?? Math.max(spares, given.learners ?? 0),
    learners: staysAlone ? 0 : Math.min(learners, given.spares ?? learners),
    changes: filterCompatibleChanges(faults, changes),
    ...reconcileClocks(plan.maxClockSkew, drawn.tuning, given),
  };
}

/**
 * Disables the background faults too if `faults` is empty. Removes the faults that lose data if
 * membership changes were requested.
 */
function adjustFaults(
  drawn: ClusterPlan,
  { faults, changes = [] }: Partial<ClusterPlan>,
): Partial<ClusterPlan> {
  if (faults?.length === 0) return noBackgroundFaults;
  return changes.some(isMembershipChange)
    ? { faults: drawn.faults.filter((kind) => !causesDataLoss(kind)) }
    : {};
}

/** The options that differ between nodes if the plan is `mixed`. */
const mixedNames: readonly (keyof PlanTuning)[] = [
  "logSegmentBytes",
  "maxCacheBytes",
  "maxAppendBytes",
  "maxApplyBytes",
  "maxInflightMessages",
  "maxEagerAppends",
  "electionTicks",
];

const overridesLimits = ({ tuning }: Partial<ClusterPlan>): boolean =>
  mixedNames.some((name) => tuning?.[name] !== undefined);

/** Makes the tick settings, lease settings and clock skew consistent. */
function reconcileClocks(
  maxClockSkew: number,
  drawn: PlanTuning,
  given: Partial<ClusterPlan>,
): Pick<ClusterPlan, "maxClockSkew" | "tuning"> {
  const own = defined(given.tuning ?? {});
  // `suspend` is skipped when leases are on, so turn them off if it is the only fault.
  const onlySuspends = given.faults?.length === 1 && given.faults[0] === "suspend";
  const tuning = {
    ...drawn,
    ...reconcileTicks(drawn, own),
    ...(onlySuspends && { leaseReads: false }),
    ...own,
  };
  const allowed = leaseSkew(tuning.maxClockDrift ?? 0);
  if (tuning.leaseReads !== true || maxClockSkew <= allowed) return { maxClockSkew, tuning };
  if (given.maxClockSkew === undefined) return { maxClockSkew: allowed, tuning };
  if (own.leaseReads === undefined)
    return { maxClockSkew, tuning: { ...tuning, leaseReads: false } };
  return { maxClockSkew, tuning: { ...tuning, maxClockDrift: (2 * maxClockSkew) / 1_000_000 } };
}

/** Keeps the election timeout at least twice the heartbeat interval. */
function reconcileTicks(
  drawn: PlanTuning,
  { electionTicks, heartbeatTicks }: PlanTuning,
): PlanTuning {
  if (electionTicks !== undefined) return { heartbeatTicks: 1 };
  return heartbeatTicks === undefined
    ? {}
    : { electionTicks: Math.max(drawn.electionTicks ?? 0, 2 * heartbeatTicks) };
}

/** Reports conflicts between overrides. */
function validateCombination({
  faults = [],
  changes = [],
  spares,
  learners = 0,
  maxClockSkew = 0,
  tuning = {},
}: Partial<ClusterPlan>): OptionValidator {
  const validator = new OptionValidator();
  if (filterCompatibleChanges(faults, changes).length < changes.length)
    validator.add("changes", "must not change the voters if faults can corrupt or lose a log");
  if (learners > (spares ?? learners))
    validator.add("spares", `must be at least learners (${learners}), not ${spares}`);
  const { leaseReads, maxClockDrift = maxDrift } = tuning;
  if (leaseReads === true && maxClockSkew > leaseSkew(maxClockDrift))
    validator.add(
      "maxClockSkew",
      `must be at most ${leaseSkew(maxClockDrift)} for leases with a maxClockDrift of ${maxClockDrift}, not ${maxClockSkew}`,
    );
  return validator;
}

const amount = rule(
  "a finite number of at least 0",
  (value) => Number.isFinite(value) && (value as number) >= 0,
);
const list = anArray;
const object = rule("an object", (value) => typeof value === "object" && value !== null);
const numbers = rule(
  "a non-empty array of integers of at least 0",
  (value) => Array.isArray(value) && value.length > 0 && value.every(integer(0).accepts),
);

const rules: Rules<ClusterPlan> = {
  nodes: integer(1, maxNodes),
  spares: integer(0),
  learners: integer(0),
  clients: integer(1),
  remoteClients: integer(0),
  maxBurst: integer(1),
  keys: integer(1),
  valueBytes: integer(0),
  operations: integer(0),
  faults: list,
  meanMsBetweenFaults: amount,
  changes: list,
  meanMsBetweenChanges: amount,
  meanMsBetweenShipments: amount,
  lossPerMillion: integer(0, 1_000_000),
  duplicatePerMillion: integer(0, 1_000_000),
  meanDelayMs: amount,
  streamWindowBytes: integer(1),
  meanSyncMs: amount,
  maxClockSkew: integer(0, 900_000),
  electionDelays: numbers,
  coreFirst: boolean,
  repairs: boolean,
  tuning: object,
  mixed: boolean,
  keep: object,
};

/** Only the names are checked here. The nodes validate the values. */
const tuningNames: Readonly<Record<keyof PlanTuning, true>> = {
  tickMs: true,
  electionTicks: true,
  heartbeatTicks: true,
  logSegmentBytes: true,
  maxCacheBytes: true,
  maxAppendBytes: true,
  maxApplyBytes: true,
  maxInflightMessages: true,
  maxEagerAppends: true,
  preVote: true,
  autoPromote: true,
  leaseReads: true,
  maxClockDrift: true,
  snapshotThreshold: true,
  snapshotBytes: true,
  snapshotApplyMs: true,
  maxApplyMs: true,
  trailingEntries: true,
  snapshotBytesPerSecond: true,
};

const keptNames: Readonly<Record<keyof KeptSteps, true>> = {
  faults: true,
  changes: true,
  operations: true,
};

function validateValues(given: Partial<ClusterPlan>): OptionValidator {
  const validator = new OptionValidator().rejectUnknown(given, rules, "plan.");
  const values = defined(given);
  validator.check(
    values,
    Object.fromEntries(Object.entries(rules).filter(([name]) => name in values)),
  );
  for (const kind of listed(given.faults))
    if (![...faultKinds, ...storeFaults, ...serverFaults].includes(kind))
      validator.add("faults", `has the unknown kind ${kind}`);
  for (const kind of listed(given.changes))
    if (![...changeKinds, ...restartKinds].includes(kind))
      validator.add("changes", `has the unknown kind ${kind}`);
  for (const [name, kept] of Object.entries(given.keep ?? {}))
    if (kept !== null && !Array.isArray(kept))
      validator.add(`keep.${name}`, `must be an array, or null for all, not ${String(kept)}`);
  return validator
    .rejectUnknown(given.tuning ?? {}, tuningNames, "plan.tuning.")
    .rejectUnknown(given.keep ?? {}, keptNames, "plan.keep.");
}

const listed = <Item>(list: readonly Item[] | undefined): readonly Item[] =>
  Array.isArray(list) ? list : [];

/** Removes properties whose value is undefined. */
function defined<Values extends object>(values: Values): Partial<Values> {
  return Object.fromEntries(
    Object.entries(values).filter(([, value]) => value !== undefined),
  ) as Partial<Values>;
}
