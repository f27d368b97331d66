import { Readable } from "node:stream";
import { defaultMaxEntryBytes, noopLogger } from "@octopii/common";
import { defineStateMachine } from "../../src/machines/typed/define-state-machine.ts";
import {
  type ExecutorHooks,
  type ExecutorHost,
  getExecutorHooks,
} from "../../src/types/executor-hooks.ts";
import type { Restorable, SnapshotView } from "../../src/types/state-machine.ts";

export const readChunks = (machine: Restorable): Iterable<Uint8Array> =>
  (machine.snapshot() as SnapshotView).chunks as Iterable<Uint8Array>;

export const copySnapshot = async (source: Restorable, target: Restorable): Promise<void> =>
  target.restore(Readable.from(readChunks(source)));

/** One replica of a typed machine, which runs any function as a command or a query. */
export class ScriptedReplica<State extends object> {
  readonly machine: Restorable;
  readonly hooks: ExecutorHooks;
  /** The entry of the last command. */
  entry: Uint8Array = new Uint8Array();
  readonly #calls: Record<"write" | "read", (input?: unknown) => Promise<unknown>>;
  #handler: (state: State) => unknown = () => undefined;
  #onEntry: () => Uint8Array | Promise<Uint8Array> = () => this.entry;

  constructor(state: State, host: Partial<ExecutorHost> = {}) {
    const run = (view: object, _input?: unknown) => this.#handler(view as State);
    const definition = defineStateMachine({
      name: "scripted",
      state: state as object,
      commands: { write: run },
      queries: { read: run },
    });
    this.machine = definition.create();
    this.hooks = getExecutorHooks(this.machine) as ExecutorHooks;
    const clock = { now: () => 0 };
    this.hooks.attach({ maxEntryBytes: defaultMaxEntryBytes, clock, logger: noopLogger, ...host });
    void this.apply(this.hooks.executeMigration(true));
    this.#calls = definition.client({
      propose: async (call) => {
        this.entry = this.hooks.execute(call, false);
        return this.#onEntry();
      },
      query: async (call) => this.machine.query(call),
    });
  }

  get digest(): number {
    return this.hooks.captureDigest()();
  }

  async apply(entry: Uint8Array): Promise<Uint8Array> {
    return this.machine.apply(entry, { index: 1, term: 1 });
  }

  /** Runs a command, and applies its entry. */
  write(handler: (state: State) => unknown, input?: unknown): Promise<unknown> {
    this.#handler = handler;
    this.#onEntry = () => this.apply(this.entry);
    return this.#calls.write(input);
  }

  /** Runs a command after the pending ones, and returns its entry without applying it. */
  async execute(handler: (state: State) => unknown): Promise<Uint8Array> {
    this.#handler = handler;
    this.#onEntry = () => Uint8Array.of(0);
    await this.#calls.write();
    return this.entry;
  }

  /** Forgets the pending entries, as a deposed leader does before its next command. */
  dropPending(): void {
    try {
      this.hooks.execute(new Uint8Array(), true);
    } catch {
      // The empty call is refused, so it adds no entry.
    }
  }

  read(handler: (state: State) => unknown): Promise<unknown> {
    this.#handler = handler;
    return this.#calls.read();
  }
}
