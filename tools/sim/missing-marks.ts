import type { NodeEvent } from "../../packages/core/src/index.ts";
import { changeKinds, faultKinds } from "../../packages/testkit/simulator/src/plan/kinds.ts";

type EventOfType<Type> = Extract<NodeEvent, { readonly type: Type }>;

/** Builds marks from values of an event field. The type catches values that have been renamed. */
const prefixed = <Value extends string>(prefix: string, values: readonly Value[]): string[] =>
  values.map((value) => prefix + value);

/**
 * Situations that 1,000 seeds of the nightly profile must reach, to show that passing runs tested
 * them. Runs count further marks, named after the phases and reasons in node events. Those are not
 * required, because correct nodes never reach them (such as a committed change that cannot be
 * applied) or they are too rare.
 */
const situations: readonly string[] = [
  "leaders",
  "truncations",
  "compactions",
  "starts from a snapshot",
  ...prefixed<EventOfType<"snapshot">["phase"]>("snapshots ", [
    "available",
    "restoring",
    "restored",
    "fastForwarded",
  ]),
  "joint configurations left",
  "changes confirmed",
  "quorums lost",
  "votes ignored in lease",
  ...prefixed<EventOfType<"transfer">["phase"]>("transfers ", ["started", "timeoutNow", "aborted"]),
  ...prefixed<EventOfType<"campaignSkipped">["obstacle"]>("campaigns skipped: ", [
    "leader",
    "notVoter",
    "inLease",
    "unappliedChange",
  ]),
  ...prefixed<EventOfType<"changeRejected">["rejection"]>("changes rejected: ", [
    "changePending",
    "noVotersLeft",
    "wouldLoseQuorum",
  ]),
  "core converged",
  "minimal core converged",
  "core served over a bridge",
  "disk fault stopped a node",
  "disk fault prevented a start",
  "corrupt log read",
  "node rejected corrupt disk",
  "node started despite corruption",
  "node ran on stale backup",
  "lost entries detected",
  "recovered from data loss",
  "single node",
  "seven nodes",
  "remote clients",
  "mixed options",
  "commands resent",
  "files shipped",
  "backup restored",
  ...prefixed("backup request: ", ["slow", "failed", "lost response"]),
  "log purged",
];

/** All required marks: situations, faults as `fault:KIND`, and admin requests as `change:KIND`. */
const marks: readonly string[] = [
  ...situations,
  ...faultKinds.map((kind) => `fault:${kind}`),
  ...[...changeKinds, "repair"].map((kind) => `change:${kind}`),
];

/** Counts of one or more runs, by mark. */
export interface MarkCounts {
  readonly reached: Readonly<Record<string, number>>;
  readonly faults: Readonly<Record<string, number>>;
  readonly changes: Readonly<Record<string, number>>;
}

/** Returns the required marks that no run reached. */
export function missingMarks({ reached, faults, changes }: MarkCounts): string[] {
  const count = (mark: string): number => {
    if (mark.startsWith("fault:")) return faults[mark.slice("fault:".length)] ?? 0;
    if (mark.startsWith("change:")) return changes[`${mark.slice("change:".length)} done`] ?? 0;
    return reached[mark] ?? 0;
  };
  return marks.filter((mark) => count(mark) === 0);
}
