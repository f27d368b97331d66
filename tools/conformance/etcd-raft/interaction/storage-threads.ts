import type { Applier } from "./applier.ts";
import type { CoreDriver, Outbox } from "./core-driver.ts";
import { hexadecimal } from "./describe.ts";
import {
  type AppendRequest,
  type Envelope,
  type LastEntry,
  peerNotFound,
  storageAppend,
  storageAppendResponse,
} from "./envelope.ts";
import type { MemoryStorage } from "./memory-storage.ts";
import type { LogLine } from "./printer.ts";
import type { Entry, HardState, Term } from "./raft.ts";
import type { StateMachine } from "./state-machine.ts";

export type Thread = "append" | "apply";

/** A queued request for the append thread. */
interface AppendWork {
  readonly envelope: Envelope;
  readonly write: AppendRequest;
  readonly sequence: number;
}

/** The dependencies of {@link StorageThreads}. */
export interface ThreadDependencies {
  readonly driver: CoreDriver;
  readonly applier: Applier;
  readonly storage: MemoryStorage;
  readonly machine: StateMachine;
  readonly log: (line: LogLine) => void;
}

/**
 * Simulates a node's append and apply threads. Each processes requests in order and then responds.
 */
export class StorageThreads {
  readonly #dependencies: ThreadDependencies;
  #appendWork: AppendWork[] = [];
  #applyWork: Envelope[] = [];
  /** The number of in-flight responses addressed to the node itself. */
  #pendingResponses = 0;

  constructor(dependencies: ThreadDependencies) {
    this.#dependencies = dependencies;
  }

  hasWork(thread: Thread): boolean {
    return (thread === "append" ? this.#appendWork : this.#applyWork).length > 0;
  }

  /** The writes queued for the append thread. */
  get unsynced(): readonly AppendRequest[] {
    return this.#appendWork.map(({ write }) => write);
  }

  /** Queues the work of a Ready. @returns the requests, for printing. */
  submit(outbox: Outbox, hardState: HardState | null, committed: readonly Entry[]): Envelope[] {
    const { afterAppend, write, sequence } = outbox;
    const { driver, applier } = this.#dependencies;
    const requests: Envelope[] = [];
    if (
      hardState !== null ||
      write.entries.length > 0 ||
      write.snapshot !== null ||
      afterAppend.length > 0
    ) {
      const envelope = storageAppend(driver.view.id, { ...write, hardState }, [
        ...afterAppend,
        ...this.#createStoredResponses(outbox),
      ]);
      this.#appendWork.push({ envelope, write, sequence });
      requests.push(envelope);
    }
    driver.view.log.markInProgress();
    const applies = applier.begin(committed);
    this.#applyWork.push(...applies);
    return [...requests, ...applies];
  }

  /** Writes and applies synchronously, then delivers all local responses to the node. */
  runSynchronously(
    outbox: Outbox,
    committed: readonly Entry[],
    receive: (response: Envelope) => void,
  ): void {
    const { afterAppend, write, sequence } = outbox;
    const { driver, applier } = this.#dependencies;
    const localResponses = [
      ...afterAppend.filter(({ to }) => to === driver.view.id),
      ...this.#createStoredResponses(outbox),
    ];
    driver.view.log.markInProgress();
    const applies = applier.begin(committed);
    this.#store(write);
    applier.apply(committed, sequence);
    this.#pendingResponses += localResponses.length;
    for (const response of localResponses) receive(response);
    driver.reportDurable(sequence);
    for (const { responses } of applies) for (const response of responses) receive(response);
  }

  /**
   * Returns the append thread's response, which is needed only for a snapshot or unstable entries.
   */
  #createStoredResponses({ write, sequence }: Outbox): Envelope[] {
    const { id, log, term } = this.#dependencies.driver.view;
    if (log.unstableCount === 0 && write.snapshot === null) return [];
    const last: LastEntry = log.unstableCount > 0 ? log.last : { index: 0, term: 0 };
    return [storageAppendResponse(id, term, last, write.snapshot, sequence)];
  }

  /**
   * Processes a thread's next request, which must exist.
   * @param show - called first with the request.
   * @returns the responses.
   */
  process(thread: Thread, show: (work: Envelope) => void): readonly Envelope[] {
    if (thread === "apply") {
      const work = this.#applyWork.shift() as Envelope;
      show(work);
      this.#dependencies.applier.apply(work.entries, 0);
      return work.responses;
    }
    const work = this.#appendWork.shift() as AppendWork;
    const { driver } = this.#dependencies;
    show(work.envelope);
    this.#store(work.write);
    this.#pendingResponses += work.envelope.responses.filter(
      ({ to }) => to === driver.view.id,
    ).length;
    // A write without a local response would never be reported. Report it once no earlier response
    // is pending.
    if (this.#pendingResponses === 0) driver.reportDurable(work.sequence);
    return work.envelope.responses;
  }

  #store(write: AppendRequest): void {
    this.#dependencies.storage.write(write);
    if (write.snapshot !== null) this.#dependencies.machine.restore(write.snapshot);
  }

  /**
   * Handles a node's response to itself. @param isAsync - whether it arrived as a regular message.
   * @returns etcd's error text, or null.
   */
  onDurable(sequence: number, { type, term }: Envelope, isAsync: boolean): string | null {
    this.#pendingResponses--;
    const { driver, log } = this.#dependencies;
    const id = hexadecimal(driver.view.id);
    // The core traces stale votes itself, so only appends are logged here.
    const isAppend = type === "MsgAppResp";
    const isStale =
      isAppend && this.#logIfStale(term, `ignored a ${type} message with lower term from ${id}`);
    const { role, progress } = driver.status;
    // etcd's leader acknowledges its own entries by a message, whose sender is unknown once the
    // leader is removed.
    const isRemoved =
      isAppend &&
      !isStale &&
      role === "leader" &&
      !progress.some((member) => member.id === driver.view.id);
    driver.reportDurable(sequence);
    if (isRemoved && isAsync) return peerNotFound;
    if (isRemoved) log({ level: "DEBUG", text: `${id} no progress available for ${id}` });
    return null;
  }

  /** Handles the append thread's response. */
  onStored(sequence: number, { term, index, logTerm, snapshot }: Envelope): void {
    this.#pendingResponses--;
    const { driver, applier } = this.#dependencies;
    const { log } = driver.view;
    driver.reportDurable(sequence);
    const isStale =
      index !== 0 &&
      this.#logIfStale(
        term,
        "ignored entry appends from a MsgStorageAppendResp message with lower term",
      );
    const errorText = index === 0 || isStale ? null : log.confirm({ index, term: logTerm });
    if (errorText !== null) this.#dependencies.log({ level: "INFO", text: errorText });
    if (snapshot === null) return;
    log.confirmSnapshot(snapshot.index);
    applier.reportRestored(snapshot.index);
  }

  /** Logs `text` and returns true if the response is from an earlier term. */
  #logIfStale(term: Term, text: string): boolean {
    const { id, term: own } = this.#dependencies.driver.view;
    if (term >= own) return false;
    this.#dependencies.log({
      level: "INFO",
      text: `${hexadecimal(id)} [term: ${own}] ${text} [term: ${term}]`,
    });
    return true;
  }
}
