import type { NodeEvent, StateMachine } from "@octopii/core";
import type { TraceRecord, World } from "@octopii/testing";
import type { Clients } from "../cluster/clients.js";
import type { Fleet } from "../cluster/fleet.js";
import type { Shipments } from "../cluster/shipments.js";
import type { MemberObserver } from "../cluster/simulated-member.js";
import type { Nemesis } from "../nemesis/nemesis.js";
import { isExcused } from "../nemesis/trouble.js";
import type { RaftOracle } from "../oracles/raft-oracle.js";
import { SnapshotContents } from "../oracles/snapshot-contents.js";
import { StateDigests } from "../oracles/state-digests.js";
import { OracleViolation, stackOf } from "../oracles/violation.js";
import type { WriteLedger } from "../oracles/write-ledger.js";
import type { ServiceGuard } from "../service/service-guard.js";
import { detailOf } from "./detail.js";
import type { Marks } from "./marks.js";

/** Whoever hears what nodes say. */
export interface WatchParts {
  readonly world: World;
  readonly oracle: RaftOracle;
  readonly ledger: WriteLedger;
  readonly marks: Marks;
  readonly guard: ServiceGuard | undefined;
  /** Null where states are not compared. */
  readonly digest: ((machine: StateMachine) => string) | null;
  /** Whether equal states give equal snapshots. */
  readonly comparesSnapshots: boolean;
  /** Known later than the watch, which the fleet is made with. */
  readonly fleet: () => Fleet;
  readonly nemesis: () => Nemesis;
  readonly clients: () => Pick<Clients<unknown, unknown>, "observe">;
  readonly shipments: () => Shipments;
  readonly record: (violation: OracleViolation) => void;
  readonly onTrace: ((record: TraceRecord) => void) | null;
}

/** Hands what each node says to the oracles, the marks, the trace, and the faults that wait for it. */
export function watchMembers(parts: WatchParts): MemberObserver {
  const { oracle, ledger, marks, fleet, nemesis, record } = parts;
  const digests = new StateDigests();
  const snapshots = new SnapshotContents();
  const stateOf = (id: number, tell: (state: string) => void): void => {
    const machine = fleet().find(id)?.stateMachine;
    if (parts.digest !== null && machine !== undefined) tell(parts.digest(machine));
  };
  const judge = (look: () => void): void => {
    try {
      look();
    } catch (error) {
      record(
        error instanceof OracleViolation ? error : new OracleViolation("error", stackOf(error)),
      );
    }
  };
  /** A node is gone, of itself: is its disk to blame? */
  const gone = (id: number, error: unknown, mark: string, what: string): void => {
    parts.onTrace?.({
      time: parts.world.now(),
      node: `n${id}`,
      kind: "member:stopped",
      detail: describe(error),
    });
    const member = fleet().find(id);
    if (member === undefined || !isExcused(member, error))
      return record(new OracleViolation(what, `node ${id}: ${describe(error)}`));
    marks.sometimes(mark);
    nemesis().attend(member);
  };
  return {
    guarded: (id, machine) => parts.guard?.machine(id, machine) ?? machine,
    applied: (id, command, index) =>
      judge(() => {
        ledger.applied(id, command, index);
        stateOf(id, (state) => digests.applied(id, index, state));
      }),
    event: (id, event) => {
      if (event.type === "stopped")
        return gone(id, event.error, "a node stopped for its disk", "stop");
      if (event.type === "halted")
        return record(
          new OracleViolation(
            "stop",
            `node ${id} halted at entry ${event.index}: ${describe(event.error)}`,
          ),
        );
      judge(() => {
        oracle.observe(id, event);
        marks.observe(event);
        tellLedger(ledger, id, event);
        if (event.type === "restored")
          stateOf(id, (state) => digests.restored(id, event.snapshot.index, state));
        if (
          event.type === "snapshot" &&
          parts.comparesSnapshots &&
          (event.phase === "available" || event.phase === "restored")
        ) {
          const { index } = event.snapshot;
          const content = fleet().find(id)?.snapshotOf(index) ?? null;
          if (content !== null) snapshots.written(id, index, content);
        }
        if (event.type === "applied" && event.entries.some((entry) => ledger.isRepetition(entry)))
          marks.sometimes("commands sent again");
      });
      note(parts, id, event);
      nemesis().observe(id, event);
      parts.clients().observe(id, event);
    },
    sent: (message) => judge(() => oracle.sent(message)),
    started: (id, { appliedIndex }) =>
      judge(() => {
        oracle.started(id, appliedIndex);
        if (appliedIndex === 0) return;
        ledger.restored(id, appliedIndex);
        stateOf(id, (state) => digests.restored(id, appliedIndex, state));
      }),
    startFailed: (id, error) => gone(id, error, "a node could not start for its disk", "start"),
    closeFailed: (id, error) => {
      const member = fleet().find(id);
      if (member === undefined || !isExcused(member, error))
        record(new OracleViolation("close", `node ${id} could not close: ${describe(error)}`));
      else nemesis().attend(member);
    },
    offered: (id, offer) => parts.shipments().receive(id, offer),
  };
}

function tellLedger(ledger: WriteLedger, id: number, event: NodeEvent): void {
  if (event.type === "restore") ledger.began(id);
  if (event.type === "restored") ledger.restored(id, event.snapshot.index);
}

function note({ world, onTrace }: WatchParts, id: number, event: NodeEvent): void {
  const node = `n${id}`;
  if (event.type === "role") world.note(node, `raft:${event.role}`, event.term);
  else if (event.type === "commit" || event.type === "configuration" || event.type === "compact")
    world.note(node, `raft:${event.type}`, event.index);
  else if (event.type === "snapshot")
    world.note(node, `raft:snapshot-${event.phase}`, event.snapshot.index);
  else if (onTrace !== null) {
    const detail = detailOf(event);
    if (detail !== null) onTrace({ time: world.now(), node, kind: `node:${event.type}`, detail });
  }
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined
    ? String(error)
    : `${String(error)} — because: ${describe(error.cause)}`;
}
