import {
  type ChangeKind,
  changeKinds,
  changesBeside,
  type FaultKind,
  faultKinds,
  isDamaging,
  touchesVoters,
} from "./kinds.js";
import { type ClusterPlan, faultless, type Kept, type NodeTuning } from "./plan.js";

/** A founder for each of at most so many lanes; more tell nothing new. */
const maxNodes = 9;
/** The largest drift that leases can be told to allow for. */
const maxDrift = 0.5;

/** How far a clock may be off, in parts per million, so that two differ by no more than leases allow for: (1 - d)(1 + d/2) < 1 - d/2. */
export const leaseSkew = (maxClockDrift: number): number =>
  Math.round((maxClockDrift / 2) * 1_000_000);

/**
 * Puts what was given in the place of what was drawn, single options of the tuning included. Where the two contradict each other, what was drawn
 * gives way. @throws {RangeError} listing everything in `given` that makes no sense.
 */
export function settlePlan(drawn: ClusterPlan, given: Partial<ClusterPlan>): ClusterPlan {
  const problems = valueProblems(given);
  if (problems.length === 0) problems.push(...contradictions(given));
  if (problems.length > 0)
    throw new RangeError(`This cannot be simulated: ${problems.join("; ")}.`);
  const plan = {
    ...drawn,
    ...givingWay(drawn, given),
    ...(namesLimits(given) && { mixed: false }),
    ...defined(given),
  };
  const { spares, learners, faults, changes } = plan;
  return {
    ...plan,
    spares: given.spares ?? Math.max(spares, given.learners ?? 0),
    learners: Math.min(learners, given.spares ?? learners),
    changes: changesBeside(faults, changes),
    ...settleClocks(plan.maxClockSkew, drawn.tuning, given),
  };
}

/** Who asks for no faults gets none in the background either; who asks for changes of the voters gets no faults that rule them out. */
function givingWay(
  drawn: ClusterPlan,
  { faults, changes = [] }: Partial<ClusterPlan>,
): Partial<ClusterPlan> {
  if (faults?.length === 0) return faultless;
  return changes.some(touchesVoters)
    ? { faults: drawn.faults.filter((kind) => !isDamaging(kind)) }
    : {};
}

/** What differs from node to node where options are `mixed`. */
const mixedNames: readonly (keyof NodeTuning)[] = [
  "logSegmentBytes",
  "maxCacheBytes",
  "maxAppendBytes",
  "maxApplyBytes",
  "maxInflightMessages",
  "maxEagerAppends",
  "electionTicks",
];

const namesLimits = ({ tuning }: Partial<ClusterPlan>): boolean =>
  mixedNames.some((name) => tuning?.[name] !== undefined);

/** Ticks and clocks that go with each other. */
function settleClocks(
  maxClockSkew: number,
  drawn: NodeTuning,
  given: Partial<ClusterPlan>,
): Pick<ClusterPlan, "maxClockSkew" | "tuning"> {
  const own = defined(given.tuning ?? {});
  // No machine sleeps beside leases, so they give way where nothing else could strike.
  const onlySleeps = given.faults?.length === 1 && given.faults[0] === "suspend";
  const tuning = {
    ...drawn,
    ...settlePace(drawn, own),
    ...(onlySleeps && { leaseReads: false }),
    ...own,
  };
  const allowed = leaseSkew(tuning.maxClockDrift ?? 0);
  if (tuning.leaseReads !== true || maxClockSkew <= allowed) return { maxClockSkew, tuning };
  if (given.maxClockSkew === undefined) return { maxClockSkew: allowed, tuning };
  if (own.leaseReads === undefined)
    return { maxClockSkew, tuning: { ...tuning, leaseReads: false } };
  return { maxClockSkew, tuning: { ...tuning, maxClockDrift: (2 * maxClockSkew) / 1_000_000 } };
}

/** A leader must be heard more than once before somebody else campaigns. */
function settlePace(drawn: NodeTuning, { electionTicks, heartbeatTicks }: NodeTuning): NodeTuning {
  if (electionTicks !== undefined) return { heartbeatTicks: 1 };
  return heartbeatTicks === undefined
    ? {}
    : { electionTicks: Math.max(drawn.electionTicks ?? 0, 2 * heartbeatTicks) };
}

/** What cannot be true together. */
function contradictions({
  faults = [],
  changes = [],
  spares,
  learners = 0,
  maxClockSkew = 0,
  tuning = {},
}: Partial<ClusterPlan>): string[] {
  const problems: string[] = [];
  if (changesBeside(faults, changes).length < changes.length)
    problems.push(
      "where disks are lost for good, the voters must stay: leave out faults that damage a log, or changes of the membership",
    );
  if (learners > (spares ?? learners))
    problems.push(`${learners} learners need as many spares, not ${spares}`);
  const { leaseReads, maxClockDrift = maxDrift } = tuning;
  if (leaseReads === true && maxClockSkew > leaseSkew(maxClockDrift))
    problems.push(
      `leases that allow for a drift of ${maxClockDrift} need a maxClockSkew of ${leaseSkew(maxClockDrift)} at most, not ${maxClockSkew}`,
    );
  return problems;
}

/** What a value should be; null if it is that. */
type Rule = (value: unknown) => string | null;

const whole =
  (least: number, most: number = Number.MAX_SAFE_INTEGER): Rule =>
  (value) =>
    Number.isSafeInteger(value) && (value as number) >= least && (value as number) <= most
      ? null
      : `a whole number from ${least}${most === Number.MAX_SAFE_INTEGER ? "" : ` to ${most}`}`;
const amount: Rule = (value) =>
  typeof value === "number" && value >= 0 && value < Number.POSITIVE_INFINITY
    ? null
    : "a number from 0";
const flag: Rule = (value) => (typeof value === "boolean" ? null : "true or false");
const numbers: Rule = (value) =>
  Array.isArray(value) && value.length > 0 && value.every((one) => whole(0)(one) === null)
    ? null
    : "a list of whole numbers from 0";
const object: Rule = (value) => (typeof value === "object" && value !== null ? null : "an object");
const list: Rule = (value) => (Array.isArray(value) ? null : "a list");

const rules: Readonly<Record<keyof ClusterPlan, Rule>> = {
  nodes: whole(1, maxNodes),
  spares: whole(0),
  learners: whole(0),
  clients: whole(1),
  remoteClients: whole(0),
  maxBurst: whole(1),
  keys: whole(1),
  valueBytes: whole(0),
  operations: whole(0),
  faults: list,
  meanMsBetweenFaults: amount,
  changes: list,
  meanMsBetweenChanges: amount,
  meanMsBetweenShipments: amount,
  lossPerMillion: whole(0, 1_000_000),
  duplicatePerMillion: whole(0, 1_000_000),
  meanDelayMs: amount,
  streamWindowBytes: whole(1),
  flushMs: amount,
  maxClockSkew: whole(0, 900_000),
  electionDelays: numbers,
  coreFirst: flag,
  repairs: flag,
  tuning: object,
  mixed: flag,
  keep: object,
};

/** Names alone: the values are for the nodes to judge. */
const tuningNames: Readonly<Record<keyof NodeTuning, true>> = {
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
  leaseReads: true,
  maxClockDrift: true,
  snapshotEntries: true,
  snapshotBytes: true,
  tailEntries: true,
  snapshotBytesPerSecond: true,
};

const keptNames: Readonly<Record<keyof Kept, true>> = {
  faults: true,
  changes: true,
  operations: true,
};

function valueProblems(given: Partial<ClusterPlan>): string[] {
  const problems = unknownNames(given, rules, "a plan");
  for (const [name, value] of Object.entries(defined(given))) {
    const wanted = Object.hasOwn(rules, name) ? rules[name as keyof ClusterPlan](value) : null;
    if (wanted !== null) problems.push(`${name} must be ${wanted}, not ${String(value)}`);
  }
  for (const kind of listed(given.faults))
    if (!faultKinds.includes(kind as FaultKind)) problems.push(`there is no fault ${kind}`);
  for (const kind of listed(given.changes))
    if (!changeKinds.includes(kind as ChangeKind)) problems.push(`there is no change ${kind}`);
  for (const [name, kept] of Object.entries(given.keep ?? {}))
    if (kept !== null && !Array.isArray(kept))
      problems.push(`keep.${name} must be a list, or null for all, not ${String(kept)}`);
  return [
    ...problems,
    ...unknownNames(given.tuning, tuningNames, "the tuning"),
    ...unknownNames(given.keep, keptNames, "keep"),
  ];
}

/** A sentence for each name in `given` that `known` has not. */
export function unknownNames(given: object | undefined, known: object, where: string): string[] {
  return Object.keys(given ?? {}).flatMap((name) =>
    Object.hasOwn(known, name) ? [] : [`there is no ${name} in ${where}`],
  );
}

const listed = <Item>(list: readonly Item[] | undefined): readonly Item[] =>
  Array.isArray(list) ? list : [];

/** Without what is there only by name. */
function defined<Values extends object>(values: Values): Partial<Values> {
  return Object.fromEntries(
    Object.entries(values).filter(([, value]) => value !== undefined),
  ) as Partial<Values>;
}
