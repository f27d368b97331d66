import { Applier } from "./applier.ts";
import { CoreDriver } from "./core-driver.ts";
import { type Endpoint, type Envelope, type Proposal, peerNotFound } from "./envelope.ts";
import type { MemoryStorage } from "./memory-storage.ts";
import type { LogLine } from "./printer.ts";
import { propose } from "./propose.ts";
import type { Entry, Index, RaftCoreOptions, RaftInput, RaftOutput, RaftStatus } from "./raft.ts";
import type { Ready } from "./ready.ts";
import { ReplicaView } from "./replica-view.ts";
import type { ScriptedRandom } from "./scripted-random.ts";
import type { StateMachine } from "./state-machine.ts";
import { StateTracker } from "./state-tracker.ts";
import { StorageThreads } from "./storage-threads.ts";

/** The settings of a scenario node. */
export interface NodeSettings {
  readonly id: number;
  readonly isAsync: boolean;
  readonly maxApplyBytes: number;
  /** See {@link CoreDriver}. */
  readonly emulateEtcd: boolean;
  readonly options: RaftCoreOptions;
}

/** A node's dependencies. They are reused after a restart. */
export interface NodeDependencies {
  readonly storage: MemoryStorage;
  readonly machine: StateMachine;
  readonly random: ScriptedRandom;
  readonly log: (line: LogLine) => void;
}

/** A scenario node: a core with storage and a state machine, driven like etcd's `RawNode`. */
export class ScenarioNode {
  readonly settings: NodeSettings;
  readonly dependencies: NodeDependencies;
  readonly threads: StorageThreads;
  readonly #driver: CoreDriver;
  readonly #applier: Applier;

  readonly #stateTracker: StateTracker;

  /** Starts from the contents of the storage and the state machine. */
  constructor(settings: NodeSettings, dependencies: NodeDependencies) {
    this.settings = settings;
    this.dependencies = dependencies;
    const { id, options, isAsync, maxApplyBytes, emulateEtcd } = settings;
    const { storage, machine, random, log } = dependencies;
    const { hardState, base, entries, terms, lastIndex } = storage;
    const { configuration } = machine.latest;
    const snapshot = base.index === 0 ? null : machine.latest;
    const view = new ReplicaView({ id, hardState, configuration, base, entries, snapshot });
    // The log may have been compacted before the commit index was stored.
    const commitIndex = Math.max(hardState.commitIndex, base.index);
    const indexes = {
      compactedIndex: base.index,
      lastIndex,
      commitIndex,
      appliedIndex: base.index,
    };
    const start = { id, group: 0, hardState, configuration, snapshot, log: { ...indexes, terms } };
    const read = (from: Index, to: Index): Entry[] => storage.read(from, to);
    const driver = new CoreDriver(start, options, random, view, { emulateEtcd, log, read });
    this.#driver = driver;
    this.#applier = new Applier(driver, machine, isAsync, maxApplyBytes);
    this.threads = new StorageThreads({ driver, applier: this.#applier, storage, machine, log });
    this.#stateTracker = new StateTracker(this.status, hardState);
  }

  get id(): number {
    return this.settings.id;
  }

  get status(): RaftStatus {
    return this.#driver.status;
  }

  get hasReady(): boolean {
    return (
      this.#stateTracker.hasSoftStateChanged(this.status) ||
      this.#driver.hasOutput ||
      this.#applier.applicable.length > 0
    );
  }

  /**
   * Returns a new node started from this node's storage. The state machine reverts to the compacted
   * index.
   */
  restart(): ScenarioNode {
    this.dependencies.machine.rollBackTo(this.dependencies.storage.base.index);
    return new ScenarioNode(this.settings, this.dependencies);
  }

  step(input: RaftInput): RaftOutput {
    return this.#driver.step(input);
  }

  tick(): void {
    this.#driver.now++;
    this.step({ ticks: 1 });
  }

  /** Compacts the log up to `index`. */
  compact(index: Index): void {
    this.dependencies.storage.compact(index);
    this.step({ compactTo: index });
  }

  /** @returns etcd's error text, or null. */
  propose(proposal: Proposal, from: Endpoint = this.id): string | null {
    return propose(this.#driver, proposal, from);
  }

  /** @returns etcd's error text, or null. */
  receive(envelope: Envelope): string | null {
    const { payload } = envelope;
    switch (payload.kind) {
      case "message":
        return this.#driver.receive(payload.message) ? null : peerNotFound;
      case "proposal":
        return this.propose(payload.proposal, envelope.from);
      case "durable":
        return this.threads.onDurable(payload.sequence, envelope, this.settings.isAsync);
      case "stored":
        this.threads.onStored(payload.sequence, envelope);
        return null;
      case "applied":
        this.#applier.confirm(payload.index, payload.bytes);
        return null;
      case "work":
        throw new Error(`a node cannot receive ${envelope.type}`);
    }
  }

  /**
   * Handles the node's Ready. With asynchronous storage, it only queues work for the threads.
   * @returns the messages to send.
   */
  processReady(show: (ready: Ready) => void): readonly Envelope[] {
    const committed = this.#applier.applicable;
    const outbox = this.#driver.take();
    const { messages: free, afterAppend, write, reads } = outbox;
    const changes = this.#stateTracker.take(this.status, write.hardState, write.entries.length);
    const ready = {
      ...changes,
      reads,
      entries: write.entries,
      snapshot: write.snapshot,
      committed,
    };
    if (this.settings.isAsync) {
      show({
        ...ready,
        messages: [...free, ...this.threads.submit(outbox, changes.hardState, committed)],
      });
      return free;
    }
    const messages = [...free, ...afterAppend.filter(({ to }) => to !== this.id)];
    show({ ...ready, messages });
    this.threads.runSynchronously(outbox, committed, (response) => this.receive(response));
    return messages;
  }
}
