import {
  type AppendRequest,
  type Envelope,
  selfAppendResponse,
  selfVote,
  toEnvelope,
} from "./envelope.ts";
import { toLogLines } from "./log-lines/log-lines.ts";
import { mergeWrites } from "./memory-storage.ts";
import type { LogLine } from "./printer.ts";
import {
  type Entry,
  type Index,
  type LogWrite,
  type Message,
  RaftCore,
  type RaftCoreOptions,
  type RaftCoreStart,
  type RaftInput,
  type RaftOutput,
  type Random,
  type ReadReady,
  type TraceEvent,
} from "./raft.ts";
import type { ReplicaView } from "./replica-view.ts";

/** The core's output since the last {@link CoreDriver.take}. */
export interface Outbox {
  /** Messages that can be sent immediately. */
  readonly messages: readonly Envelope[];
  /** Messages that wait for the write, including those to the node itself. */
  readonly afterAppend: readonly Envelope[];
  readonly write: AppendRequest;
  /** The sequence number of the last merged write. */
  readonly sequence: number;
  readonly reads: readonly ReadReady[];
}

/** The options of a {@link CoreDriver}. */
export interface CoreDriverOptions {
  /**
   * Emulates etcd where our core deliberately differs. Vote requests are sent before the node's own
   * vote is durable (see `LogWrite.releases`), and vote messages carry no commit index.
   */
  readonly emulateEtcd: boolean;
  /** Receives the log lines. */
  readonly log: (line: LogLine) => void;
  /** Reads entries from the node's storage. */
  readonly read: (from: Index, to: Index) => readonly Entry[];
}

const emptyWrite: AppendRequest = { hardState: null, entries: [], snapshot: null };

/** Steps a core one event at a time and groups its output as etcd does. */
export class CoreDriver {
  readonly view: ReplicaView;
  /** The node's clock, in ticks. */
  now = 0;
  readonly #core: RaftCore;
  readonly #options: CoreDriverOptions;
  /**
   * Messages already taken from `LogWrite.releases`. The core outputs them again when the write is
   * durable.
   */
  readonly #released = new Set<Message>();
  #messages: Envelope[] = [];
  #afterAppend: Envelope[] = [];
  #write: AppendRequest = emptyWrite;
  #reads: ReadReady[] = [];
  #lastSequence = 0;
  #durableSequence = 0;
  #applyRangeEnd: Index;
  /** The last index of each append that the leader made in this step. */
  #ownAppends: Index[] = [];
  #cause: Message | null = null;
  #isSenderUnknown = false;

  constructor(
    start: RaftCoreStart,
    options: RaftCoreOptions,
    random: Random,
    view: ReplicaView,
    driverOptions: CoreDriverOptions,
  ) {
    this.view = view;
    this.#options = driverOptions;
    this.#applyRangeEnd = start.log.appliedIndex;
    this.#core = new RaftCore(start, options, random, (event) => this.#onTrace(event));
    // After a restart, the first step outputs the committed entries.
    this.step({});
  }

  get status(): ReturnType<RaftCore["status"]> {
    return this.#core.status();
  }

  get hasOutput(): boolean {
    const { hardState, entries, snapshot } = this.#write;
    const writes = hardState !== null || entries.length > 0 || snapshot !== null;
    return writes || this.#messages.length + this.#afterAppend.length + this.#reads.length > 0;
  }

  step(input: RaftInput): RaftOutput {
    const output = this.#core.step({ ...input, now: this.now });
    for (const message of output.messages)
      if (!this.#released.delete(message)) this.#messages.push(this.#toEnvelope(message));
    if (output.write !== null) this.#merge(output.write);
    if (output.apply !== null) this.#recordApplyRange(output.apply.to, output.apply.entries);
    this.#reads.push(...output.reads);
    this.view.compare(this.status);
    for (const { peer, from, to } of output.fetch)
      this.step({ fetched: [{ peer, from, entries: this.#options.read(from, to) }] });
    return output;
  }

  /** @returns false if the sender is unknown. */
  receive(message: Message): boolean {
    this.#cause = message;
    this.#isSenderUnknown = false;
    this.step({ messages: [message] });
    this.#cause = null;
    return !this.#isSenderUnknown;
  }

  /** Queues a message that the harness sends on behalf of the core. */
  send(envelope: Envelope): void {
    this.#messages.push(envelope);
  }

  /** Reports all writes up to `sequence` as durable. */
  reportDurable(sequence: number): void {
    if (sequence <= this.#durableSequence) return;
    this.#durableSequence = sequence;
    this.step({ durableSequence: sequence });
  }

  /** Reports entries up to `index` as applied, one range of the core at a time. */
  applyThrough(index: Index): void {
    // A pending snapshot supersedes these entries.
    if (this.view.log.snapshot !== null) return;
    for (let { appliedIndex } = this.status; appliedIndex < index;) {
      const to = Math.min(index, this.#applyRangeEnd);
      if (to <= appliedIndex)
        throw new Error(
          `entry ${index} was applied, but the core only output entries up to ${this.#applyRangeEnd}`,
        );
      const applied = this.view.log.slice(appliedIndex + 1, to);
      const configurations = applied.filter(
        ({ kind }) => kind === "configuration" || kind === "bootstrap",
      );
      // The core outputs the rest of a partly applied range again.
      this.#applyRangeEnd = to;
      this.step({ applied: { index: to, configurations } });
      appliedIndex = to;
    }
  }

  take(): Outbox {
    const outbox: Outbox = {
      messages: this.#messages,
      afterAppend: this.#afterAppend,
      write: this.#write,
      sequence: this.#lastSequence,
      reads: this.#reads,
    };
    this.#messages = [];
    this.#afterAppend = [];
    this.#write = emptyWrite;
    this.#reads = [];
    return outbox;
  }

  #merge({ sequence, hardState, snapshot, entries, releases }: LogWrite): void {
    this.#lastSequence = sequence;
    this.#write = mergeWrites(this.#write, { hardState, snapshot, entries });
    for (const index of this.#ownAppends) {
      this.#afterAppend.push(selfAppendResponse(this.view.id, this.view.term, index, sequence));
    }
    this.#ownAppends = [];
    for (const message of releases) this.#release(message, sequence);
  }

  #release(message: Message, sequence: number): void {
    if (message.to === this.view.id) {
      this.#afterAppend.push(selfVote(message, sequence));
      return;
    }
    this.#released.add(message);
    if (message.type === "RequestVote" && this.#options.emulateEtcd)
      this.#messages.push(this.#toEnvelope(message));
    else this.#afterAppend.push(this.#toEnvelope(message));
  }

  #toEnvelope(message: Message): Envelope {
    return toEnvelope(
      this.#options.emulateEtcd && "commitTerm" in message
        ? { ...message, commitIndex: 0, commitTerm: 0 }
        : message,
    );
  }

  #recordApplyRange(to: Index, entries: readonly Entry[] | null): void {
    const from = this.#applyRangeEnd + 1;
    const known = this.view.log.slice(from, to);
    if (entries?.some((entry, at) => entry !== known[at]))
      throw new Error(`the core's apply range ${from} to ${to} differs from its log`);
    this.#applyRangeEnd = to;
  }

  /** Reports that the state machine has restored the snapshot at `index`. */
  reportRestored(index: Index): void {
    this.#applyRangeEnd = index;
    this.step({ restoredIndex: index });
  }

  #onTrace(event: TraceEvent): void {
    for (const line of toLogLines(event, this.view, this.#cause)) this.#options.log(line);
    this.view.observe(event);
    if (event.type === "append" && this.view.role === "leader")
      this.#ownAppends.push(this.view.log.lastIndex);
    if (event.type === "drop" && event.reason === "unknownSender") this.#isSenderUnknown = true;
  }
}
