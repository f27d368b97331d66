import { describeCause } from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import type { TraceRecord, World } from "@octopii/testing";
import type { Clients } from "../cluster/clients.js";
import type { Fleet } from "../cluster/fleet.js";
import type { Shipments } from "../cluster/shipments.js";
import type { MemberObserver } from "../cluster/simulated-member.js";
import { isExpectedError } from "../nemesis/expected-errors.js";
import type { Nemesis } from "../nemesis/nemesis.js";
import type { RaftOracle } from "../oracles/raft-oracle.js";
import { SnapshotContents } from "../oracles/snapshot-contents.js";
import { StateDigests } from "../oracles/state-digests.js";
import { OracleViolation, toViolation } from "../oracles/violation.js";
import type { WriteLedger } from "../oracles/write-ledger.js";
import type { SimulatedService } from "../service/service.js";
import type { ServiceGuard } from "../service/service-guard.js";
import type { Marks } from "./marks.js";

/** The dependencies of {@link createMemberObserver}. */
export interface ObserverDependencies {
  readonly world: World;
  readonly oracle: RaftOracle;
  readonly ledger: WriteLedger;
  readonly marks: Marks;
  readonly guard: ServiceGuard | undefined;
  readonly service: SimulatedService<unknown, unknown>;
  /** Getters, because the fleet is constructed with the observer and so does not exist yet. */
  readonly fleet: () => Fleet;
  readonly nemesis: () => Nemesis;
  readonly clients: () => Pick<Clients<unknown, unknown>, "observe">;
  readonly shipments: () => Shipments;
  readonly record: (violation: OracleViolation) => void;
  readonly onTrace: ((record: TraceRecord) => void) | null;
}

/**
 * Creates the observer that passes node events to the oracles, marks, trace, nemesis and clients.
 */
export function createMemberObserver(deps: ObserverDependencies): MemberObserver {
  const { oracle, ledger, marks, service, fleet, nemesis, record } = deps;
  const digests = new StateDigests();
  const snapshots = new SnapshotContents();
  const withDigest = (id: number, use: (state: string) => void): void => {
    const machine = fleet().find(id)?.stateMachine;
    if (service.digest !== undefined && machine !== undefined) use(service.digest(machine));
  };
  const checkEvent = (id: number, event: NodeEvent): void => {
    oracle.observe(id, event);
    marks.observe(event);
    updateLedger(ledger, id, event);
    if (event.type === "restored")
      withDigest(id, (state) => digests.restored(id, event.snapshot.index, state));
    if (event.type === "alarm" && event.alarm.type === "stateDamaged" && !event.isActive) {
      marks.sometimes("damaged rows repaired");
      // The repair may have started from another member's snapshot. Later digests check its result.
      ledger.restored(id, fleet().find(id)?.node?.status().appliedIndex ?? 0);
    }
    if (service.comparesSnapshots) compareSnapshot(snapshots, fleet(), id, event);
    if (event.type === "applied" && event.entries.some((entry) => ledger.isRepetition(entry)))
      marks.sometimes("commands resent");
  };
  return {
    guarded: (id, machine) => deps.guard?.machine(id, machine) ?? machine,
    applied: (id, command, context) =>
      runCheck(deps, () => {
        const { index } = context;
        ledger.applied(id, command, index);
        withDigest(id, (state) => digests.applied(id, index, state));
        const machine = fleet().find(id)?.stateMachine;
        if (machine !== undefined) service.checkState?.(machine, context);
      }),
    event: (id, event) => {
      if (event.type === "stopped") return handleFailure(deps, id, event.error, "stop");
      if (event.type === "halted") {
        const message = `node ${id} halted at entry ${event.index}: ${describeCause(event.error)}`;
        return record(new OracleViolation("stop", message));
      }
      if (event.type === "alarm" && event.alarm.type === "stateDiverged")
        return record(new OracleViolation("alarm", event.alarm.message));
      runCheck(deps, () => checkEvent(id, event));
      traceEvent(deps, id, event);
      nemesis().observe(id, event);
      deps.clients().observe(id, event);
    },
    sent: (message) => runCheck(deps, () => oracle.sent(message)),
    started: (id, { appliedIndex }) =>
      runCheck(deps, () => {
        oracle.started(id, appliedIndex);
        if (appliedIndex === 0) return;
        ledger.restored(id, appliedIndex);
        withDigest(id, (state) => digests.restored(id, appliedIndex, state));
      }),
    startFailed: (id, error) => handleFailure(deps, id, error, "start"),
    closeFailed: (id, error) => {
      const member = fleet().find(id);
      if (member === undefined || !isExpectedError(member, error))
        record(new OracleViolation("close", `node ${id} failed to close: ${describeCause(error)}`));
      else nemesis().scheduleRestart(member);
    },
    offered: (id, offer) => deps.shipments().receive(id, offer),
  };
}

/** Records anything that `check` throws, so that it does not propagate into the node. */
function runCheck({ record }: ObserverDependencies, check: () => void): void {
  try {
    check();
  } catch (error) {
    record(toViolation(error));
  }
}

/**
 * Restarts a node that stopped or failed to start if a disk fault explains it, or fails the run.
 */
function handleFailure(
  deps: ObserverDependencies,
  id: number,
  error: unknown,
  phase: "start" | "stop",
): void {
  deps.onTrace?.({
    time: deps.world.now(),
    node: `n${id}`,
    kind: "member:stopped",
    detail: describeCause(error),
  });
  const member = deps.fleet().find(id);
  if (member === undefined || !isExpectedError(member, error))
    return deps.record(new OracleViolation(phase, `node ${id}: ${describeCause(error)}`));
  deps.marks.sometimes(
    phase === "stop" ? "disk fault stopped a node" : "disk fault prevented a start",
  );
  deps.nemesis().scheduleRestart(member);
}

function compareSnapshot(
  snapshots: SnapshotContents,
  fleet: Fleet,
  id: number,
  event: NodeEvent,
): void {
  if (event.type !== "snapshot") return;
  if (event.phase !== "available" && event.phase !== "restored") return;
  const { index } = event.snapshot;
  const content = fleet.find(id)?.readSnapshotFile(index) ?? null;
  if (content !== null) snapshots.written(id, index, content);
}

function updateLedger(ledger: WriteLedger, id: number, event: NodeEvent): void {
  if (event.type === "restore") ledger.started(id);
  if (event.type === "restored") ledger.restored(id, event.snapshot.index);
}

function traceEvent({ world, onTrace }: ObserverDependencies, id: number, event: NodeEvent): void {
  const node = `n${id}`;
  if (event.type === "role") world.note(node, `raft:${event.role}`, event.term);
  else if (event.type === "commit" || event.type === "configuration" || event.type === "compact")
    world.note(node, `raft:${event.type}`, event.index);
  else if (event.type === "snapshot")
    world.note(node, `raft:snapshot-${event.phase}`, event.snapshot.index);
  else if (onTrace !== null) {
    const detail = describeEvent(event);
    if (detail !== null) onTrace({ time: world.now(), node, kind: `node:${event.type}`, detail });
  }
}

/**
 * Summarises a node event for the trace, or returns null to omit it. Not part of the trace hash.
 */
function describeEvent(event: NodeEvent): string | null {
  switch (event.type) {
    case "restore":
      return `term ${event.hardState.currentTerm}, vote ${event.hardState.votedFor}, log to ${event.lastIndex}`;
    case "leader":
      return event.leaderId === 0 ? "none" : `n${event.leaderId} in term ${event.term}`;
    case "campaign":
      return `${event.ballot} of term ${event.term} after a ${event.kind}`;
    case "vote":
      return `${event.granted ? "yes" : "no"} to n${event.candidate}, ${event.ballot} of term ${event.term}`;
    case "voteCounted":
      return `${event.granted ? "yes" : "no"} from n${event.voter}, ${event.ballot} of term ${event.term}`;
    case "append": {
      const first = event.entries[0];
      const last = event.entries[event.entries.length - 1];
      return first === undefined || last === undefined
        ? null
        : `${first.index} to ${last.index} of term ${last.term}`;
    }
    case "truncate":
      return `from ${event.index}: term ${event.existingTerm} replaced by ${event.newTerm}`;
    case "applied":
      return event.entries.length === 0
        ? null
        : `to ${event.entries[event.entries.length - 1]?.index ?? 0}`;
    case "restored":
      return `state of ${event.snapshot.index}`;
    case "appendRejected":
      return `by n${event.peer} at ${event.index}`;
    case "transfer":
      return `${event.phase} to n${event.target}`;
    case "changeProposed":
      return `at ${event.index}`;
    case "changeRejected":
      return event.rejection;
    case "stalled":
      return event.part;
    case "quorumLost":
      return `in term ${event.term}`;
    case "drop":
      return `${event.message.type} from n${event.message.from}: ${event.reason}`;
    default:
      return null;
  }
}
