import {
  type ApplyRange,
  type Configuration,
  createStateTrace,
  type Message,
  RaftCore,
  type RaftInput,
  type RaftOutput,
  type StateTraceEvent,
} from "../../src/index.js";
import { Disk } from "../property/disk.js";
import { SeededRandom } from "../property/seeded-random.js";

/** A traced replica that handles each message and each completion in a separate step. */
export class TracedReplica {
  readonly id: number;
  readonly disk = new Disk();
  core: RaftCore;
  apply: ApplyRange | null = null;
  #durable: number | null = null;
  readonly #configuration: Configuration;
  readonly #write: (line: string) => void;

  constructor(id: number, configuration: Configuration, write: (line: string) => void) {
    this.id = id;
    this.#configuration = configuration;
    this.#write = write;
    this.core = this.#start();
  }

  /** Restarts the core from the completed writes on its disk. */
  restart(): void {
    this.apply = null;
    this.#durable = null;
    this.disk.crash(0);
    this.core = this.#start();
  }

  #start(): RaftCore {
    const { hardState, durable } = this.disk;
    const { compactedIndex, lastIndex } = durable;
    const log = {
      compactedIndex,
      lastIndex,
      terms: durable.terms(),
      commitIndex: hardState.commitIndex,
      appliedIndex: compactedIndex,
    };
    const start = { id: this.id, group: 0, hardState, configuration: this.#configuration, log };
    const options = { preVote: false, electionTicks: 5, maxAppendBytes: 40, traceSteps: true };
    return new RaftCore(
      start,
      options,
      new SeededRandom(this.id),
      createStateTrace(this.id, this.#write),
    );
  }

  step(input: RaftInput): readonly Message[] {
    const output: RaftOutput = this.core.step(input);
    // A write that needs no fsync is durable as soon as the earlier writes are.
    if (output.write !== null) this.#durable = this.disk.push(output.write) ?? this.#durable;
    if (output.apply !== null) this.apply = output.apply;
    return output.messages;
  }

  /** Completes all pending writes and apply work. */
  finish(): Message[] {
    const messages: Message[] = [];
    if (this.#durable !== null) {
      const durableSequence = this.#durable;
      this.#durable = null;
      messages.push(...this.step({ durableSequence }));
    }
    for (let done = this.disk.complete(); done !== null; done = this.disk.complete()) {
      messages.push(...this.step({ durableSequence: done.sequence }));
    }
    if (this.apply !== null) {
      const { from, to, entries } = this.apply;
      this.apply = null;
      const applied = entries ?? this.disk.view.slice(from, to);
      const configurations = applied.filter(
        ({ kind }) => kind === "configuration" || kind === "bootstrap",
      );
      messages.push(...this.step({ applied: { index: to, configurations } }));
    }
    return messages;
  }
}

/** A group whose replicas write to one shared trace. */
export class TracedGroup {
  readonly lines: string[] = [];
  readonly #events: StateTraceEvent[] = [];
  readonly replicas: readonly TracedReplica[];
  filter: (message: Message) => boolean = () => true;

  constructor(initialMembers: readonly number[], others: readonly number[] = []) {
    const configuration = {
      voters: initialMembers,
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    };
    const empty = { ...configuration, voters: [] };
    const write = (line: string): void => {
      this.lines.push(line);
      this.#events.push((JSON.parse(line) as { event: StateTraceEvent }).event);
    };
    this.replicas = [...initialMembers, ...others].map(
      (id) => new TracedReplica(id, initialMembers.includes(id) ? configuration : empty, write),
    );
  }

  at(id: number): TracedReplica {
    const replica = this.replicas.find((one) => one.id === id);
    if (replica === undefined) throw new Error(`there is no replica ${id}`);
    return replica;
  }

  /** Steps one replica with `input`, then runs the group until it is idle. */
  run(id: number, input: RaftInput): void {
    let pending = [...this.at(id).step(input)];
    for (let round = 0; round < 200; round++) {
      for (const replica of this.replicas) pending.push(...replica.finish());
      if (pending.length === 0) return;
      const batch = pending;
      pending = [];
      for (const message of batch)
        if (this.filter(message))
          pending.push(...this.at(message.to).step({ messages: [message] }));
    }
    throw new Error("the group is still busy after 200 rounds");
  }

  events(): readonly StateTraceEvent[] {
    return this.#events;
  }
}
