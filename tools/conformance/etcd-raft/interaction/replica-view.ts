import type { LastEntry } from "./envelope.ts";
import { LogView } from "./log-view.ts";
import type {
  Configuration,
  Entry,
  HardState,
  Index,
  RaftStatus,
  Role,
  SnapshotMetadata,
  Term,
  TraceEvent,
} from "./raft.ts";

/** The initial state of a {@link ReplicaView}. */
export interface ViewStart {
  readonly id: number;
  readonly hardState: HardState;
  readonly configuration: Configuration;
  readonly base: LastEntry;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMetadata | null;
}

/** A replica's state reconstructed from its trace events. Provides the context for log lines. */
export class ReplicaView {
  readonly id: number;
  role: Role = "follower";
  term: Term;
  votedFor: number;
  leaderId = 0;
  commitIndex: Index;
  configuration: Configuration;
  /** The newest snapshot available to followers. */
  snapshot: SnapshotMetadata | null;
  /** No change may be proposed until this index is applied. */
  pendingChangeIndex: Index = 0;
  transferTarget = 0;
  readonly log: LogView;
  /** The last index submitted to the state machine. `appliedIndex` is the last one confirmed. */
  applyingIndex: Index;
  appliedIndex: Index;

  constructor({ id, hardState, configuration, base, entries, snapshot }: ViewStart) {
    this.id = id;
    this.term = hardState.currentTerm;
    this.votedFor = hardState.votedFor;
    this.commitIndex = hardState.commitIndex;
    this.configuration = configuration;
    this.snapshot = snapshot;
    this.log = new LogView(base, entries);
    this.applyingIndex = base.index;
    this.appliedIndex = base.index;
  }

  observe(event: TraceEvent): void {
    switch (event.type) {
      case "role":
        return this.#setRole(event);
      case "leader":
        this.leaderId = event.leaderId;
        return;
      case "vote":
        if (event.ballot === "vote" && event.granted) this.votedFor = event.candidate;
        return;
      case "append":
        return this.log.append(event.entries);
      case "truncate":
        return this.log.truncate(event.index);
      case "commit":
        this.commitIndex = event.index;
        return;
      case "configuration":
        this.configuration = event.configuration;
        return;
      case "changeProposed":
      case "autoLeave":
        this.pendingChangeIndex = event.index;
        return;
      case "transfer":
        if (event.phase === "started") this.transferTarget = event.target;
        return;
      case "compact":
        return this.log.compact(event.index);
      case "snapshot":
        return this.#snapshot(event);
      default:
        return;
    }
  }

  #setRole({ role, term, leaderId }: TraceEvent & { type: "role" }): void {
    if (term !== this.term) this.votedFor = 0;
    if (role === "candidate") this.votedFor = this.id;
    this.role = role;
    this.term = term;
    this.leaderId = leaderId;
    this.pendingChangeIndex = role === "leader" ? this.log.lastIndex : 0;
  }

  #snapshot({ phase, snapshot }: TraceEvent & { type: "snapshot" }): void {
    if (phase === "available") this.snapshot = snapshot;
    if (phase !== "restoring") return;
    this.snapshot = snapshot;
    this.log.restore(snapshot);
    this.commitIndex = snapshot.index;
  }

  /** Checks at the end of a step that the trace reported every state change. */
  compare(status: RaftStatus): void {
    // No event is traced when a transfer ends because the term changed or the target was removed.
    this.transferTarget = status.transferTarget;
    const traced = [
      this.role,
      this.term,
      this.votedFor,
      this.leaderId,
      this.commitIndex,
      this.log.firstIndex,
      this.log.lastIndex,
    ];
    const { role, currentTerm, votedFor, leaderId, commitIndex, compactedIndex, lastIndex } =
      status;
    const found = [
      role,
      currentTerm,
      votedFor,
      leaderId,
      commitIndex,
      compactedIndex + 1,
      lastIndex,
    ];
    if (traced.join() !== found.join())
      throw new Error(
        `the trace of node ${this.id} gives ${traced.join()}, but its status is ${found.join()}`,
      );
  }
}
