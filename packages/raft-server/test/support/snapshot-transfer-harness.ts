import type { Connection, Transport } from "@octopii/interfaces";
import type { InstallSnapshot, PeerReceiver } from "@octopii/raft";
import {
  createManualTime,
  createMemoryNetwork,
  createMemoryTransport,
  type ManualTime,
} from "@octopii/testing";
import { SnapshotTransfers } from "../../src/network/snapshot-transfers.ts";
import { createMetadata, createWarningLogger } from "./snapshot-harness.ts";

/** The flow-control window of a transfer. */
export const windowBytes: number = 256 * 1024;

export function createInstallSnapshot(from: number, index = 100): InstallSnapshot {
  return {
    type: "InstallSnapshot",
    group: 0,
    from,
    to: 2,
    term: 3,
    snapshot: createMetadata(index),
  };
}

/** A chunk source that records how far it was read and how the iteration ended. */
export class Source implements AsyncIterable<Uint8Array> {
  readonly #chunks: () =>
    | AsyncGenerator<Uint8Array, void, void>
    | Generator<Uint8Array, void, void>;
  pulledBytes = 0;
  returned = 0;
  finished = false;

  constructor(
    chunks: () => AsyncGenerator<Uint8Array, void, void> | Generator<Uint8Array, void, void>,
  ) {
    this.#chunks = chunks;
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array, void, void> {
    const chunks = this.#chunks();
    return {
      next: async () => {
        const next = await chunks.next();
        if (next.done === true) this.finished = true;
        else this.pulledBytes += next.value.length;
        return next;
      },
      return: async () => {
        this.returned += 1;
        return { done: true, value: undefined };
      },
    };
  }
}

/** A source that hangs after its first chunk, until `resume()` is called. */
export class HangingSource extends Source {
  readonly resume: () => void;

  constructor() {
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => {
      resume = resolve;
    });
    super(async function* () {
      yield new Uint8Array(1_000);
      await resumed;
      yield new Uint8Array(1_000);
    });
    this.resume = resume;
  }
}

/** `count` chunks of `bytes` each. */
export function createSource(count: number, bytes: number): Source {
  const chunk = new Uint8Array(bytes).fill(7);
  return new Source(function* () {
    for (let i = 0; i < count; i++) yield chunk;
  });
}

/** Node 2, which receives snapshots, and its senders, on an in-memory network with manual time. */
export class SnapshotTransferHarness {
  readonly time: ManualTime = createManualTime();
  readonly warnings: string[] = [];
  readonly transfers: SnapshotTransfers = new SnapshotTransfers(
    createWarningLogger(this.warnings),
    this.time.clock,
    (...snapshot) => this.receive(...snapshot),
  );
  /** Node 2's ends of the connections, in the order in which they were accepted. */
  readonly accepted: Connection[] = [];
  receive: PeerReceiver["receiveSnapshot"] = async () => undefined;
  readonly #network = createMemoryNetwork(this.time.scheduler, this.time.clock);
  #address = "";

  static async open(): Promise<SnapshotTransferHarness> {
    const harness = new SnapshotTransferHarness();
    const listener = await harness.#transport(2).listen({
      address: "localhost:0",
      onConnection: (connection) => {
        harness.accepted.push(connection);
        connection.onStream = (stream) => {
          if (harness.transfers.acceptStream(stream, connection)) return;
          stream.reset(0);
          stream.stop(0);
        };
      },
    });
    harness.#address = listener.address;
    return harness;
  }

  /** Connects node `id`, or a client if `id` is null, to node 2. */
  connect(id: number | null = 1): Promise<Connection> {
    return this.settle(this.#transport(id).connect(this.#address));
  }

  /** Runs the event loop until `work` settles. */
  async settle<Value>(work: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    work.then(settled, settled);
    for (let quiet = 0; !isSettled;) {
      const before = this.time.pending;
      await this.step();
      // Connection timers are always pending, so detect a hang by their count not changing.
      quiet = this.time.pending === before ? quiet + 1 : 0;
      if (quiet > 20_000)
        throw new Error("The promise did not settle: no progress in 20,000 steps.");
    }
    return work;
  }

  /** Runs pending work without advancing the clock. */
  async runPending(): Promise<void> {
    for (let i = 0; i < 60; i++) await this.step();
  }

  async step(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    this.time.advance(0);
  }

  #transport(nodeId: number | null): Transport {
    const identity = { name: `node-${nodeId ?? "client"}`, cluster: "test", nodeId };
    return createMemoryTransport(this.#network, { identity });
  }
}
