import { describeCause } from "@octopii/common";
import { Rejection, type StateMachine, type StatePersistence } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import { encodeKey } from "../encoding/keys.js";
import { encodeValue, readValue } from "../encoding/values.js";
import type { Engine, EngineReader } from "../engine/engine.js";
import { measureGrowth } from "./data-size.js";
import { decodeEntry, type StoreEntry } from "./entry.js";
import { readSnapshot, writeSnapshot } from "./snapshot.js";

/** The position of a replica: its last applied entry. It is stored as a row. */
export interface Head {
  readonly id: string;
  readonly revision: number;
  readonly time: number;
  /** The size of the data, which the quota limits. */
  readonly dataBytes: number;
}

/** Called synchronously when the rows change. A listener must not throw. */
export interface MachineListener {
  /** The entry's values are views of the log entry. Copy the ones that you keep. */
  onApplied(entry: StoreEntry): void;
  onRestored(): void;
}

const headKey = encodeKey("$head", 0);
const emptyHead: Head = { id: "", revision: 0, time: 0, dataBytes: 0 };

/** Whether the result of a proposal means that the predecessor check discarded the entry. */
export const isDiscarded = (result: Uint8Array): boolean => result[0] === 0;

/** The state machine of every store. It writes rows as bytes and runs no application code. */
export class StoreMachine implements StateMachine {
  readonly name: string;
  readonly engine: Engine;
  readonly persistence?: StatePersistence;
  readonly reset?: () => Promise<void>;
  readonly #scheduler: Scheduler;
  readonly #listeners = new Set<MachineListener>();
  #head: Head | null = null;
  #isRestoring = false;

  /** @param storeName - The name of the store's definition. */
  constructor(storeName: string, engine: Engine, scheduler: Scheduler) {
    this.name = `store/${storeName}`;
    this.engine = engine;
    this.#scheduler = scheduler;
    const { persistence } = engine;
    if (persistence === undefined) return;
    // The engine has no rows to read until it is open.
    this.#head = emptyHead;
    this.reset = () => this.restore(noChunks());
    this.persistence = {
      open: async (directory) => {
        const checkpoint = await persistence.open(directory);
        this.#head = readHead(engine);
        for (const listener of this.#listeners) listener.onRestored();
        return checkpoint;
      },
      persist: (checkpoint) => persistence.persist(checkpoint),
      close: () => persistence.close(),
    };
  }

  get head(): Head {
    // The engine replaces its rows at some point during a restore.
    if (this.#head === null || this.#isRestoring) this.#head = readHead(this.engine);
    return this.#head;
  }

  /** Returns a function that removes the listener. */
  subscribe(listener: MachineListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  apply(command: Uint8Array): Uint8Array {
    const entry = parseEntry(command);
    const { engine, head } = this;
    // The transactions read another state than this one, so their writes are invalid.
    if (entry.predecessor !== head.id) return Uint8Array.of(0);
    let { revision, dataBytes } = head;
    for (const transaction of entry.transactions) {
      revision = Math.max(revision, transaction.revision);
      for (const write of transaction.writes) {
        const { key, value } = write;
        dataBytes += measureGrowth(engine, write);
        if (value === undefined) engine.delete(key);
        else engine.put(key, value);
      }
    }
    this.#head = { id: entry.id, revision, time: Math.max(head.time, entry.time), dataBytes };
    engine.put(headKey, encodeValue(this.#head));
    for (const listener of this.#listeners) listener.onApplied(entry);
    return Uint8Array.of(1);
  }

  getDataBytes(): number {
    return this.head.dataBytes;
  }

  /** The leader has already rejected the commands that grow the data. */
  mayGrow(): boolean {
    return false;
  }

  /** Serves only as a read barrier. Query handlers read the engine after it. */
  query(): Uint8Array {
    return new Uint8Array(0);
  }

  digest(): string {
    return `${this.head.id}/${this.head.revision}`;
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return writeSnapshot(this.engine.snapshot(), this.#scheduler);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isRestoring = true;
    try {
      await this.engine.restore(readSnapshot(chunks, this.#scheduler));
    } finally {
      this.#isRestoring = false;
      this.#head = null;
    }
    for (const listener of this.#listeners) listener.onRestored();
  }
}

async function* noChunks(): AsyncGenerator<Uint8Array, void, void> {
  yield* [];
}

function readHead(reader: EngineReader): Head {
  return { ...emptyHead, ...readValue<Head>(reader, headKey) };
}

function parseEntry(command: Uint8Array): StoreEntry {
  try {
    const entry = decodeEntry(command);
    if (entry.id === "" || entry.id === entry.predecessor) throw new RangeError("invalid id");
    return entry;
  } catch (error) {
    // The text of Node.js's own errors differs between versions, and so between replicas.
    const cause = Object(error).code === undefined ? describeCause(error) : "it is truncated";
    throw new Rejection(`The proposal is not a store entry: ${cause}. Call a command instead.`);
  }
}
