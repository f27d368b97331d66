import type { Random } from "@octopii/interfaces";
import { type LogWrite, RaftCore, type RaftInput, type RaftOutput } from "../../src/core/index.ts";
import type {
  ApplyRange,
  ChangeResult,
  FetchRequest,
  ProposalResult,
  ReadReady,
} from "../../src/core/input-output.ts";
import type {
  Configuration,
  Entry,
  HardState,
  Message,
  RaftNodeIdentity,
  RaftStatus,
  SnapshotMetadata,
  TraceEvent,
} from "../../src/index.ts";
import type { RaftCoreConfig } from "../../src/options.ts";
import { enableProgressChecks } from "./check-progress.ts";
import { TestDisk } from "./disk.ts";

enableProgressChecks();

/**
 * Always returns `value`. Election timeouts are then `electionTicks + value`, so tests know which
 * node campaigns first.
 */
const fixedRandom = (value: number): Random => ({
  uint32: () => value,
  bytes: (length) => new Uint8Array(length),
  fork: () => fixedRandom(value),
});

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = ({ data }: Entry): string => new TextDecoder().decode(data);
/** Returns the commands among `entries` as text. */
export const texts = (entries: readonly Entry[]): string[] =>
  entries.filter(({ kind }) => kind === "command").map(text);

export const group = (
  voters: readonly number[],
  parts: Partial<Configuration> = {},
): Configuration => ({
  voters,
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  ...parts,
});

/** The initial options and disk contents of a test replica. */
export interface Setup {
  readonly identity?: Pick<RaftNodeIdentity, "storageId" | "mayReplace">;
  readonly options?: Partial<RaftCoreConfig>;
  /** Default: voters 1, 2 and 3. */
  readonly configuration?: Configuration;
  /** The terms of the entries in its log, from index 1 on. Each entry's text is `term.index`. */
  readonly log?: readonly number[];
  readonly hardState?: Partial<HardState>;
  readonly random?: Random;
}

/**
 * A Raft core with an in-memory disk and state machine. Committed entries are applied
 * automatically; the test drives everything else.
 */
export class TestReplica {
  readonly id: number;
  readonly disk: TestDisk = new TestDisk();
  core: RaftCore;
  readonly trace: TraceEvent[] = [];
  /** Writes that the test has not yet made durable. */
  readonly writes: LogWrite[] = [];
  /** Entries applied since the last restart. */
  readonly applied: Entry[] = [];
  /** The state machine: every command applied directly or restored from a snapshot. */
  state: string[] = [];
  readonly reads: ReadReady[] = [];
  proposed: ProposalResult | null = null;
  changed: ChangeResult | null = null;
  /** This node's clock, in ticks. */
  now = 0;
  /** While true, ranges stay in `applying` until {@link finishApply}. */
  holdApply = false;
  applying: ApplyRange | null = null;
  /** While true, installed snapshots stay in `restoring` until {@link finishRestore}. */
  holdRestore = false;
  readonly restoring: SnapshotMetadata[] = [];
  /** While true, fetch requests stay in `fetches` until {@link finishFetches}. */
  holdFetches = false;
  readonly fetches: FetchRequest[] = [];
  readonly #setup: Setup;

  constructor(id: number, setup: Setup = {}) {
    this.id = id;
    this.#setup = setup;
    const log = setup.log ?? [];
    this.disk.entries = log.map((term, i) => ({
      index: i + 1,
      term,
      kind: "command",
      data: bytes(`${term}.${i + 1}`),
    }));
    this.disk.hardState = {
      currentTerm: log[log.length - 1] ?? 0,
      votedFor: 0,
      commitIndex: 0,
      ...setup.hardState,
    };
    this.core = this.#boot();
    this.step({});
  }

  /** Simulates a crash and restart. Writes that are not durable are lost. */
  restart(): void {
    this.writes.length = 0;
    this.applied.length = 0;
    this.applying = null;
    this.restoring.length = 0;
    this.fetches.length = 0;
    this.core = this.#boot();
    this.step({});
  }

  #boot(): RaftCore {
    const {
      configuration = group([1, 2, 3]),
      options = {},
      random = fixedRandom(this.id),
    } = this.#setup;
    const { start, state } = this.disk.start(this.id, configuration);
    this.state = [...state];
    return new RaftCore({ ...start, ...this.#setup.identity }, options, random, (event) =>
      this.trace.push(event),
    );
  }

  get status(): RaftStatus {
    return this.core.status();
  }

  /** Returns the leader's progress for a member. */
  progress(id: number): RaftStatus["progress"][number] {
    const progress = this.status.progress.find((peer) => peer.id === id);
    if (progress === undefined)
      throw new Error(`replica ${this.id} has no progress for node ${id}`);
    return progress;
  }

  /** Returns the trace events of one type. */
  traced<Type extends TraceEvent["type"]>(type: Type): (TraceEvent & { type: Type })[] {
    return this.trace.filter((event): event is TraceEvent & { type: Type } => event.type === type);
  }

  /**
   * Steps the core, queues its write, and applies and fetches immediately. @returns the messages to
   * send.
   */
  step(input: RaftInput): Message[] {
    const output = this.core.step({ now: this.now, ...input });
    if (output.write !== null) this.writes.push(output.write);
    this.reads.push(...output.reads);
    if (output.proposed !== null) this.proposed = output.proposed;
    if (output.changed !== null) this.changed = output.changed;
    return [...output.messages, ...this.#fetch(output), ...this.#apply(output)];
  }

  receive(...messages: Message[]): Message[] {
    return this.step({ messages });
  }

  /** Receives messages and makes all pending writes durable. @returns the messages to send. */
  receiveAndSync(...messages: Message[]): Message[] {
    return [...this.receive(...messages), ...this.sync()];
  }

  #fetch({ fetch }: RaftOutput): Message[] {
    this.fetches.push(...fetch);
    return this.holdFetches ? [] : this.finishFetches();
  }

  finishFetches(): Message[] {
    const requests = this.fetches.splice(0);
    return requests.flatMap(({ peer, from, to, maxBytes }) =>
      this.step({ fetched: [{ peer, from, entries: this.disk.read(from, to, maxBytes) }] }),
    );
  }

  #apply({ apply }: RaftOutput): Message[] {
    if (apply === null) return [];
    this.applying = apply;
    return this.holdApply ? [] : this.finishApply();
  }

  /** Applies the pending range without reporting it to the core. */
  applyNow(): NonNullable<RaftInput["applied"]> {
    if (this.applying === null) throw new Error(`replica ${this.id} has no range to apply`);
    const { from, to, entries } = this.applying;
    this.applying = null;
    const applied = entries ?? this.disk.read(from, to, Number.POSITIVE_INFINITY);
    this.applied.push(...applied);
    this.state.push(...texts(applied));
    return {
      index: to,
      configurations: applied.filter(
        ({ kind }) => kind === "configuration" || kind === "bootstrap",
      ),
    };
  }

  finishApply(): Message[] {
    return this.step({ applied: this.applyNow() });
  }

  /** Makes the oldest `count` writes durable. @returns the messages that they release. */
  sync(count: number = this.writes.length): Message[] {
    const messages: Message[] = [];
    for (const write of this.writes.splice(0, count)) {
      this.disk.write(write);
      messages.push(...this.step({ durableSequence: write.sequence }));
      if (write.snapshot !== null) {
        this.restoring.push(write.snapshot);
        if (!this.holdRestore) messages.push(...this.finishRestore());
      }
    }
    return messages;
  }

  /** Restores the oldest snapshot in `restoring` without reporting it to the core. */
  restoreNow(): number {
    const snapshot = this.restoring.shift();
    const stored = snapshot === undefined ? undefined : this.disk.snapshotAt(snapshot.index);
    if (stored === undefined) throw new Error(`replica ${this.id} has no snapshot to restore`);
    this.state = [...stored.state];
    return stored.metadata.index;
  }

  finishRestore(): Message[] {
    return this.step({ restoredIndex: this.restoreNow() });
  }

  /**
   * Takes a snapshot of the state machine. @param compactTo - the index to compact the log to; 0
   * for no compaction.
   */
  takeSnapshot(compactTo = 0): Message[] {
    const metadata = this.core.describeSnapshot();
    if (metadata === null) throw new Error(`replica ${this.id} has nothing to take a snapshot of`);
    this.disk.snapshots.push({ metadata, state: [...this.state] });
    const messages = this.step({ snapshot: metadata, ...(compactTo > 0 && { compactTo }) });
    this.disk.compact(compactTo);
    return messages;
  }
}
