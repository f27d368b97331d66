import { describeConfiguration } from "../../describe.ts";
import { describeChange, hexadecimal as hex } from "../describe.ts";
import type { LogLine } from "../printer.ts";
import type { TraceEvent } from "../raft.ts";
import type { ReplicaView } from "../replica-view.ts";
import { type Event, info, warn } from "./levels.ts";

export function membershipLines(event: TraceEvent, view: ReplicaView): LogLine[] {
  const id = hex(view.id);
  switch (event.type) {
    case "configuration":
      return [
        info(`${id} switched to configuration ${describeConfiguration(event.configuration)}`),
      ];
    case "changeIgnored":
      return [
        warn(`${id} applies conf change at index ${event.index} without effect: ${event.reason}`),
      ];
    case "changeRejected":
      return [rejectedChangeLine(event, view)];
    case "autoLeave":
      return [
        info(
          `initiating automatic transition out of joint configuration ${describeConfiguration(event.configuration)}`,
        ),
      ];
    case "snapshot":
      return snapshotLines(event, view);
    default:
      return [];
  }
}

/** Returns etcd's log line for a rejected membership change. */
function rejectedChangeLine(
  { change, rejection, reason }: Event<"changeRejected">,
  view: ReplicaView,
): LogLine {
  const { id, configuration, pendingChangeIndex, appliedIndex } = view;
  const reasons: Readonly<Record<string, string>> = {
    changePending: `possible unapplied conf change at index ${pendingChangeIndex} (applied to ${appliedIndex})`,
    alreadyJoint: "must transition out of joint config first",
    notJoint: "not in joint state; refusing empty conf change",
  };
  const why = reasons[rejection] ?? reason;
  return info(
    `${hex(id)} ignoring conf change ${describeChange(change)} at config ${describeConfiguration(configuration)}: ${why}`,
  );
}

function snapshotLines({ phase, snapshot }: Event<"snapshot">, view: ReplicaView): LogLine[] {
  const { id, commitIndex, appliedIndex, applyingIndex, log } = view;
  const what = `snapshot [index: ${snapshot.index}, term: ${snapshot.term}]`;
  const known = `commit: ${commitIndex}, lastindex: ${log.last.index}, lastterm: ${log.last.term}`;
  switch (phase) {
    case "available":
      return [];
    case "restoring": {
      const indexes = `committed=${commitIndex}, applied=${appliedIndex}, applying=${applyingIndex}`;
      const unstable = `unstable.offset=${log.offset}, unstable.offsetInProgress=${log.offsetInProgress}`;
      return [
        info(
          `log [${indexes}, ${unstable}, len(unstable.Entries)=${log.unstableCount}] starts to restore ${what}`,
        ),
      ];
    }
    case "restored":
      return [
        info(`${hex(id)} [${known}] restored ${what}`),
        info(`${hex(id)} [commit: ${commitIndex}] restored ${what}`),
      ];
    case "fastForwarded": {
      const forwarded = info(`${hex(id)} [${known}] fast-forwarded commit to ${what}`);
      return [forwarded, info(`${hex(id)} [commit: ${snapshot.index}] ignored ${what}`)];
    }
    case "ignored":
      return [info(`${hex(id)} [commit: ${commitIndex}] ignored ${what}`)];
  }
}
