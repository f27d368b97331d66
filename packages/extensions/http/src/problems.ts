import type { Alarm, NodeStatus } from "@octopii/core";

/** One reason why a node is not ready. */
export interface Problem {
  readonly reason:
    | "notRunning"
    | "notMember"
    | "noLeader"
    | "lagging"
    | "recovering"
    | "halted"
    | "version"
    | "alarm";
  readonly message: string;
}

/**
 * Lists the problems that a status shows. Messages omit errors thrown by application code, because
 * they may quote stored values.
 */
export function findProblems(status: NodeStatus): Problem[] {
  const { id, role, leaderId, members, waitingFor, isRecovering, halted, alarms } = status;
  if (role === "stopped")
    return [{ reason: "notRunning", message: "The node is starting or has stopped." }];
  const problems: Problem[] = [];
  const add = (reason: Problem["reason"], message: string) => problems.push({ reason, message });
  if (status.isBootstrapDisabled)
    add(
      "noLeader",
      "The node has no data, and creates no cluster because the option bootstrap is false. Check the mounts, the other members and the backup.",
    );
  else if (waitingFor.length > 0)
    add("noLeader", `Bootstrap is waiting for node ${waitingFor.join(" and node ")}.`);
  else if (leaderId === 0)
    add("noLeader", "No leader is known. Check that a majority of the voters is reachable.");
  if (waitingFor.length === 0 && !members.some((member) => member.id === id))
    add("notMember", "The node was removed or has not been added yet.");
  if (isRecovering)
    add(
      "recovering",
      "The node lost data or changed its directory, and needs a repair by the leader.",
    );
  if (halted !== null)
    add("halted", `The state machine halted at entry ${halted.index}. See the node's log.`);
  if (status.versionProblem !== undefined) add("version", status.versionProblem);
  // Each problem above keeps the node from checking its code, and so is the real cause.
  if (status.cannotUseState && problems.length === 0)
    add(
      "version",
      "The node is catching up, its migration fails, or the state has a later version than its code. If this lasts, see its alarm deployStuck.",
    );
  for (const alarm of alarms) if (alarm.type !== "halted") add("alarm", describeAlarm(alarm));
  return problems;
}

/** Returns an alarm's type and message, without text from application code. */
export function describeAlarm({ type, message }: Alarm): string {
  const quotesApplication = type === "digestFailed" || type === "snapshotFailed";
  return `${type}: ${quotesApplication ? "See the node's log for the error." : message}`;
}
