import { describeCause } from "@octopii/common";
import type { NodeEvent } from "@octopii/core";
import type { Deployment } from "../cluster/deployment.ts";
import type { Fleet } from "../cluster/fleet.ts";
import type { MemberObserver, SimulatedMember } from "../cluster/simulated-member.ts";
import { isExpectedError } from "../nemesis/expected-errors.ts";
import { SingleCluster } from "../oracles/single-cluster.ts";
import { SnapshotContents } from "../oracles/snapshot-contents.ts";
import { StateDigests } from "../oracles/state-digests.ts";
import { type OracleViolation, runCheck } from "../oracles/violation.ts";
import type { WriteLedger } from "../oracles/write-ledger.ts";
import type { ServiceGuard } from "../service/service-guard.ts";
import { getEventMark } from "./marks.ts";
import type { RecoveryDependencies } from "./recovery-phase.ts";
import type { Tracer } from "./tracer.ts";

/**
 * The dependencies of {@link createMemberObserver}. The fleet is constructed with the observer, so
 * `fleet`, `nemesis`, `clients` and `shipments` may be read only in a callback.
 */
export interface ObserverDependencies extends RecoveryDependencies {
  readonly deployment: Deployment;
  readonly guard: ServiceGuard | undefined;
  readonly tracer: Tracer | undefined;
  readonly record: (violation: OracleViolation) => void;
}

/**
 * Creates the observer that passes node events to the oracles, marks, trace, nemesis and clients.
 */
export function createMemberObserver(deps: ObserverDependencies): MemberObserver {
  const { oracle, ledger, service, tracer, mark, record, violate } = deps;
  const digests = new StateDigests();
  const snapshots = new SnapshotContents();
  const cluster = new SingleCluster();
  const terms = new Map<number, number>();
  const random = deps.world.random.fork("handlers");
  const getEnvironment = (id: number) => {
    const { process } = deps.fleet.find(id) as SimulatedMember;
    return { wallTime: process.clock.wallTime(), random, term: terms.get(id) ?? 0 };
  };
  const withDigest = (id: number, use: (state: string) => void): void => {
    const machine = deps.fleet.find(id)?.stateMachine;
    if (service.digest !== undefined && machine !== undefined) use(service.digest(machine));
  };
  const checkEvent = (id: number, event: NodeEvent): void => {
    if (event.type === "role") terms.set(id, event.term);
    if (event.type === "role" && event.role !== "follower")
      cluster.campaigned(id, deps.fleet.find(id)?.node?.clusterId ?? 0);
    oracle.observe(id, event);
    const reached = getEventMark(event);
    if (reached !== null) mark(reached);
    updateLedger(ledger, id, event);
    if (event.type === "restored")
      withDigest(id, (state) => digests.restored(id, event.snapshot.index, state));
    if (event.type === "alarm" && event.alarm.type === "stateDamaged" && !event.isActive) {
      mark("damaged rows repaired");
      // The repair may have started from another member's snapshot. Later digests check its result.
      ledger.restored(id, deps.fleet.find(id)?.node?.status().appliedIndex ?? 0);
    }
    if (service.comparesSnapshots) compareSnapshot(snapshots, deps.fleet, id, event);
    if (event.type === "applied") observeEntries(deps, event.entries);
  };
  return {
    ...(tracer && { onMessage: tracer.message }),
    record,
    guarded: (id, machine) => deps.guard?.machine(id, machine, () => getEnvironment(id)) ?? machine,
    applied: (id, command, context) =>
      runCheck(record, () => {
        const { index, term } = context;
        ledger.applied(id, deps.guard?.typed.findCall(command, term) ?? command, index);
        withDigest(id, (state) => digests.applied(id, index, state));
        const machine = deps.fleet.find(id)?.stateMachine;
        if (machine !== undefined) service.checkState?.(machine, context);
      }),
    event: (id, event) => {
      if (event.type === "stopped") return handleFailure(deps, id, event.error, "stop");
      if (event.type === "halted") return violate("stop", describeHalt(id, event));
      if (event.type === "alarm" && ["stateDiverged", "otherCluster"].includes(event.alarm.type))
        return violate("alarm", event.alarm.message);
      runCheck(record, () => checkEvent(id, event));
      traceEvent(deps, id, event);
      deps.nemesis.observe(id, event);
      deps.clients.observe(id, event);
    },
    sent: (message) => runCheck(record, () => oracle.sent(message)),
    started: (id, { appliedIndex }) =>
      runCheck(record, () => {
        oracle.started(id, appliedIndex);
        notifySideTasks(deps, id);
        if (appliedIndex === 0) return;
        ledger.restored(id, appliedIndex);
        withDigest(id, (state) => digests.restored(id, appliedIndex, state));
      }),
    startFailed: (id, error) => handleFailure(deps, id, error, "start"),
    closeFailed: (id, error) => handleFailedClose(deps, id, error),
    offered: (id, offer) => deps.shipments.receive(id, offer),
    getClientHandlers: (host) => findFileTask(deps)?.getClientHandlers?.(host),
  };
}

const describeHalt = (id: number, { index, error }: { index: number; error: unknown }): string =>
  `node ${id} halted at entry ${index}: ${describeCause(error)}`;

const findFileTask = ({ service }: ObserverDependencies) =>
  service.sideTasks?.find((task) => task.getClientHandlers !== undefined);

function notifySideTasks({ service, fleet }: ObserverDependencies, id: number): void {
  for (const task of service.sideTasks ?? []) task.onStarted?.(fleet.find(id) as SimulatedMember);
}

function handleFailedClose(deps: ObserverDependencies, id: number, error: unknown): void {
  const member = deps.fleet.find(id);
  if (member === undefined || !isExpectedError(member, error))
    deps.violate("close", `node ${id} failed to close: ${describeCause(error)}`);
  else deps.nemesis.scheduleRestart(member);
}

/**
 * Restarts a node that stopped or failed to start if its options or a disk fault explain it.
 * Otherwise fails the run.
 */
function handleFailure(
  deps: ObserverDependencies,
  id: number,
  error: unknown,
  phase: "start" | "stop",
): void {
  deps.tracer?.emit(`n${id}`, "member:stopped", describeCause(error));
  const member = deps.fleet.find(id);
  if (member !== undefined && deps.deployment.correctRefusal(member, error))
    return deps.nemesis.scheduleRestart(member);
  if (member === undefined || !isExpectedError(member, error))
    return deps.violate(phase, `node ${id}: ${describeCause(error)}`);
  deps.mark(phase === "stop" ? "disk fault stopped a node" : "disk fault prevented a start");
  deps.nemesis.scheduleRestart(member);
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

function traceEvent({ world, tracer }: ObserverDependencies, id: number, event: NodeEvent): void {
  const node = `n${id}`;
  if (event.type === "role") world.note(node, `raft:${event.role}`, event.term);
  else if (event.type === "commit" || event.type === "configuration" || event.type === "compact")
    world.note(node, `raft:${event.type}`, event.index);
  else if (event.type === "snapshot")
    world.note(node, `raft:snapshot-${event.phase}`, event.snapshot.index);
  else if (tracer !== undefined) {
    const detail = describeEvent(event);
    if (detail !== null) tracer.emit(node, `node:${event.type}`, detail);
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

function observeEntries(
  { ledger, service, mark }: ObserverDependencies,
  entries: Extract<NodeEvent, { type: "applied" }>["entries"],
): void {
  for (const entry of entries) service.onApplied?.(entry);
  if (entries.some((entry) => ledger.isRepetition(entry))) mark("commands resent");
}
