import type { NodeEvent, NodeEvents } from "@octopii/core";
import type { NodeId, Scheduler } from "@octopii/interfaces";
import type { SimulatedNode, SimulatedStatus } from "../cluster/simulated-node.ts";
import { OracleViolation } from "./violation.ts";

/** Core emits an event a turn after the change, so a difference counts only if it lasts. */
const maxLagTurns = 4;
/** A change that emits no event at all is found by a comparison after this many messages. */
const messagesPerComparison = 64;
/** The events after which the status is compared. The others are frequent, or change nothing. */
const triggers: ReadonlySet<NodeEvent["type"]> = new Set([
  "role",
  "leader",
  "configuration",
  "snapshot",
  "alarm",
]);

type CheckedNode = Pick<SimulatedNode, "status" | "events">;

/** What a listener knows from events alone. A field is absent until an event has reported it. */
interface ListenerView {
  readonly fields: { -readonly [Name in keyof SimulatedStatus]?: string | number };
  /** The term of the last event about the leader. */
  leaderTerm: number;
  members: Readonly<Record<"voters" | "learners", readonly NodeId[]>>;
  readonly alarms: Set<string>;
}

const createView = (): ListenerView => ({
  fields: { role: "follower", leaderId: 0 },
  leaderTerm: 0,
  members: { voters: [], learners: [] },
  alarms: new Set(),
});

const formatSet = (items: Iterable<unknown>): string => `[${[...items].sort().join(", ")}]`;

/**
 * Checks that the events of one node add up to its status: those that Raft passes to `onEvent`,
 * through a standalone server or core, and those of core's `events`. Create it before the start.
 */
export class EventChecker {
  readonly #id: NodeId;
  readonly #node: CheckedNode;
  readonly #scheduler: Pick<Scheduler, "nextTurn">;
  readonly #record: (violation: OracleViolation) => void;
  readonly #raft = createView();
  readonly #core = createView();
  #messages = 0;
  #isScheduled = false;

  constructor(
    id: NodeId,
    node: CheckedNode,
    scheduler: Pick<Scheduler, "nextTurn">,
    record: (violation: OracleViolation) => void,
  ) {
    this.#id = id;
    this.#node = node;
    this.#scheduler = scheduler;
    this.#record = record;
    if (node.events !== undefined) followCoreEvents(this.#core, node.events);
  }

  observe(event: NodeEvent): void {
    applyEvent(this.#raft, event);
    // Core's events report only changes, so a listener starts from the stored state.
    if (event.type === "restore") {
      this.#core.fields.term = event.hardState.currentTerm;
      this.#core.members = event.configuration;
    }
    if (triggers.has(event.type)) this.#schedule();
  }

  countMessage(): void {
    this.#messages++;
    if (this.#messages % messagesPerComparison === 0) this.#schedule();
  }

  /** An event is emitted in the middle of a step, so the comparison waits for the next turn. */
  #schedule(previous: string | null = null, turns = 0): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduler.nextTurn(() => {
      this.#isScheduled = false;
      const problem = this.#findProblem();
      if (problem === null) return;
      if (problem !== previous) this.#schedule(problem, 1);
      else if (turns < maxLagTurns) this.#schedule(problem, turns + 1);
      else this.#record(new OracleViolation("events", problem));
    });
  }

  #findProblem(): string | null {
    const status = this.#node.status();
    if (status.role === "stopped") return null;
    const problem = this.#compare("onEvent", this.#raft, status);
    if (problem !== null || this.#node.events === undefined) return problem;
    return this.#compare("node.events", this.#core, status);
  }

  #compare(source: string, view: ListenerView, status: SimulatedStatus): string | null {
    const rows: [name: string, reported: unknown, actual: unknown][] = [];
    for (const [name, value] of Object.entries(view.fields))
      rows.push([name, value, status[name as keyof SimulatedStatus]]);
    if (status.leaderId !== 0) rows.push(["the leader's term", view.leaderTerm, status.term]);
    const alarms = status.alarms?.map(({ type }) => type) ?? [];
    rows.push(["alarms", formatSet(view.alarms), formatSet(alarms)]);
    // The status shows a membership change once its entry is applied, but the event waits for the
    // rest of that batch.
    if (status.appliedIndex === status.commitIndex) {
      // Without a leader, core omits the node itself if other members report its removal.
      const format = (ids: readonly NodeId[]): string =>
        formatSet(ids.filter((id) => id !== this.#id || status.leaderId !== 0));
      for (const kind of ["voter", "learner"] as const) {
        const ids = status.members.filter((one) => one.membership === kind).map(({ id }) => id);
        rows.push([`${kind}s`, format(view.members[`${kind}s`]), format(ids)]);
      }
    }
    const differing = rows.find(([, reported, actual]) => reported !== actual);
    if (differing === undefined) return null;
    const [name, reported, actual] = differing;
    return `${source} of node ${this.#id} reported ${name} ${reported}, but its status has ${actual}`;
  }
}

function applyEvent(view: ListenerView, event: NodeEvent): void {
  const { fields } = view;
  switch (event.type) {
    case "restore":
      fields.term = event.hardState.currentTerm;
      fields.commitIndex = event.commitIndex;
      fields.lastIndex = event.lastIndex;
      view.members = event.configuration;
      return;
    case "role":
      fields.role = event.role;
      fields.term = event.term;
      return;
    case "leader":
      fields.leaderId = event.leaderId;
      view.leaderTerm = event.term;
      return;
    case "configuration":
      view.members = event.configuration;
      return;
    case "append":
      fields.lastIndex = event.entries.at(-1)?.index ?? 0;
      return;
    case "commit":
      fields.commitIndex = event.index;
      return;
    case "compact":
      fields.compactedIndex = event.index;
      return;
    case "snapshot":
      if (event.phase === "available") fields.snapshotIndex = event.snapshot.index;
      if (event.phase === "restored")
        for (const name of ["snapshotIndex", "compactedIndex", "commitIndex", "lastIndex"] as const)
          fields[name] = event.snapshot.index;
      return;
    case "alarm":
      if (event.isActive) view.alarms.add(event.alarm.type);
      else view.alarms.delete(event.alarm.type);
      return;
    default:
      return;
  }
}

function followCoreEvents(view: ListenerView, events: NodeEvents): void {
  events.on("role:changed", ({ role, term }) => Object.assign(view.fields, { role, term }));
  events.on("leader:changed", ({ leaderId, term }) => {
    view.fields.leaderId = leaderId ?? 0;
    view.leaderTerm = term;
  });
  events.on("membership:changed", (members) => {
    view.members = members;
  });
  events.on("alarm", ({ type }) => view.alarms.add(type));
  events.on("alarm:cleared", ({ type }) => view.alarms.delete(type));
}
