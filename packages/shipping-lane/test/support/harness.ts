import { createHash } from "node:crypto";
import type { Connection, Logger, Stream } from "@octopii/interfaces";
import {
  createManualTime,
  createMemoryNetwork,
  createMemoryTransport,
  createSimulation,
  type ManualTime,
  type MemoryTransportLimits,
  type SimulatedDisk,
  type SimulatedProcess,
  type World,
} from "@octopii/testing";
import {
  createShippingLane,
  type OfferHandler,
  type ShippingLane,
  type ShippingLaneOptions,
} from "../../src/index.ts";

/** Matches the name of a partial file. */
export const partialName: RegExp = /^\.octopii-lane-1-[0-9a-f]{32}-\d+-[0-9a-f]{24}$/;

/** Returns deterministic pseudo-random bytes. */
export function content(length: number, seed = 1): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0, state = seed * 2_654_435_761; at < length; at++) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    bytes[at] = state >>> 24;
  }
  return bytes;
}

export function sha256(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

/** Returns the length and hash of `bytes`, for fast comparisons. */
export function fingerprint(bytes: Uint8Array | null | undefined): string {
  return bytes === null || bytes === undefined ? "none" : `${bytes.length}:${sha256(bytes)}`;
}

export async function captureError(work: Promise<unknown>): Promise<unknown> {
  return work.then(
    () => null,
    (error: unknown) => error,
  );
}

/** Creates a logger that collects warnings and errors. */
function createWarningLogger(warnings: string[]): Logger {
  const nothing = (): void => undefined;
  const note = (_fields: object, message: string): number => warnings.push(message);
  return { trace: nothing, debug: nothing, info: nothing, warn: note, error: note } as Logger;
}

/** Inspects or replaces each write to a stream. */
export type Tamper = (bytes: Uint8Array, index: number, stream: Stream) => Uint8Array;

/** Wraps a connection so that `tamper` intercepts the writes to its streams. */
export function tampered(
  connection: Connection,
  tamper: Tamper,
  isCut: () => boolean = () => false,
): Connection {
  return new Proxy(connection, {
    get: (target, property) => {
      if (property !== "openStream") {
        const value: unknown = Reflect.get(target, property, target);
        return typeof value === "function" ? value.bind(target) : value;
      }
      return (protocol: string): Stream =>
        tamperedStream(target.openStream(protocol), tamper, isCut);
    },
  });
}

/** @param isCut - Returns whether to suppress `end()`. */
function tamperedStream(
  stream: Stream,
  tamper: Tamper,
  isCut: () => boolean = () => false,
): Stream {
  let index = 0;
  return new Proxy(stream, {
    get: (target, property) => {
      if (property === "write")
        return (bytes: Uint8Array): boolean => target.write(tamper(bytes, index++, target));
      if (property === "end" && isCut()) return (): void => undefined;
      const value: unknown = Reflect.get(target, property, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
    set: (target, property, value) => Reflect.set(target, property, value, target),
  });
}

/** Two simulated machines, each with a disk and a lane: `a` sends and `b` listens. */
export class LaneHarness {
  readonly world: World;
  readonly warnings: string[] = [];
  readonly options: ShippingLaneOptions;
  a: SimulatedProcess;
  b: SimulatedProcess;
  sender: ShippingLane;
  receiver: ShippingLane;
  /** Intercepts the writes to the streams that `b` accepts. */
  responseTamper: Tamper | null = null;
  /** The connections that `b` has accepted, oldest first. */
  readonly accepted: Connection[] = [];

  constructor(seed: number | string = 1, options: ShippingLaneOptions = {}) {
    this.options = options;
    this.world = createSimulation({ seed });
    this.a = this.world.process("a");
    this.b = this.world.process("b");
    this.sender = this.lane(this.a);
    this.receiver = this.lane(this.b);
  }

  static async open(
    seed: number | string = 1,
    options: ShippingLaneOptions = {},
  ): Promise<LaneHarness> {
    const harness = new LaneHarness(seed, options);
    await harness.wait(harness.a.fileSystem.makeDirectory("/out"));
    await harness.wait(harness.b.fileSystem.makeDirectory("/in"));
    await harness.wait(harness.b.fileSystem.syncDirectory("/"));
    await harness.listen();
    harness.receiver.onOffer = saveAll;
    return harness;
  }

  get disk(): SimulatedDisk {
    return this.b.disk;
  }

  lane(process: SimulatedProcess): ShippingLane {
    const { fileSystem, clock, scheduler, random } = process;
    return createShippingLane(
      { fileSystem, clock, scheduler, random, logger: createWarningLogger(this.warnings) },
      this.options,
    );
  }

  async listen(): Promise<void> {
    const onConnection = (connection: Connection): void => {
      this.accepted.push(connection);
      connection.onStream = (stream) => {
        const seen =
          this.responseTamper === null ? stream : tamperedStream(stream, this.responseTamper);
        this.receiver.acceptStream(seen, connection);
      };
    };
    await this.wait(this.b.transport.listen({ address: "b:7000", onConnection }));
  }

  wait<Value>(work: Promise<Value>): Promise<Value> {
    return this.world.runUntilSettled(work);
  }

  connect(process: SimulatedProcess = this.a): Promise<Connection> {
    return this.wait(process.transport.connect("b:7000"));
  }

  /** Writes a file on `a`. */
  async put(path: string, bytes: Uint8Array): Promise<void> {
    const file = await this.wait(this.a.fileSystem.open(path, { mode: "create" }));
    await this.wait(file.write([bytes], 0));
    await this.wait(file.sync());
    await this.wait(file.close());
  }

  /** Lists the files in `b`'s inbox, including those that are not durable yet. */
  names(): Promise<string[]> {
    return this.wait(this.b.fileSystem.readDirectory("/in"));
  }

  /** Lists the files in `b`'s inbox, without partial files. */
  async published(): Promise<string[]> {
    return (await this.names()).filter((name) => !partialName.test(name));
  }

  cached(path: string): Uint8Array | null {
    return this.disk.readCached(path);
  }

  /**
   * Cuts the power of `b` (or kills its process if `loss` is null), then restarts it with a new
   * lane and listener.
   */
  async restart(loss: Parameters<SimulatedProcess["crash"]>[0] | null): Promise<void> {
    if (loss === null) this.b.kill();
    else this.b.crash(loss);
    this.b = this.b.restart();
    this.receiver = this.lane(this.b);
    this.receiver.onOffer = saveAll;
    await this.listen();
  }
}

/** Saves every offer into `/in`. The lane logs any errors. */
const saveAll: OfferHandler = async (offer) => {
  await offer.saveTo(`/in/${offer.name}`);
};

/** Two lanes on the in-memory transport, with a manual clock. */
export class Pair {
  readonly time: ManualTime = createManualTime();
  readonly warnings: string[] = [];
  readonly sender: ShippingLane;
  readonly receiver: ShippingLane;
  readonly accepted: Connection[] = [];
  readonly #network = createMemoryNetwork(this.time.scheduler, this.time.clock);
  readonly #limits: MemoryTransportLimits;
  #address = "";

  constructor(options: ShippingLaneOptions = {}, limits: MemoryTransportLimits = {}) {
    this.#limits = limits;
    const dependencies = {
      clock: this.time.clock,
      scheduler: this.time.scheduler,
      logger: createWarningLogger(this.warnings),
    };
    this.sender = createShippingLane(dependencies, options);
    this.receiver = createShippingLane(dependencies, options);
  }

  static async open(
    options: ShippingLaneOptions = {},
    limits: MemoryTransportLimits = {},
  ): Promise<Pair> {
    const pair = new Pair(options, limits);
    const onConnection = (connection: Connection): void => {
      pair.accepted.push(connection);
      connection.onStream = (stream) => void pair.receiver.acceptStream(stream, connection);
    };
    pair.#address = (
      await pair.#transport("receiver").listen({ address: "localhost:0", onConnection })
    ).address;
    return pair;
  }

  connect(name = "sender"): Promise<Connection> {
    return this.settle(this.#transport(name).connect(this.#address));
  }

  /** Runs pending work without advancing the clock, until `work` settles. */
  async settle<Value>(work: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    work.then(settled, settled);
    for (let quiet = 0; !isSettled; quiet += 1) {
      if (quiet > 200_000) throw new Error("The promise did not settle.");
      await this.step();
    }
    return work;
  }

  async idle(): Promise<void> {
    for (let i = 0; i < 60; i++) await this.step();
  }

  async step(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    this.time.advance(0);
  }

  #transport(name: string) {
    return createMemoryTransport(this.#network, {
      identity: { name, cluster: "test", nodeId: null },
      ...this.#limits,
    });
  }
}
