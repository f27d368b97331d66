import {
  aConnection,
  aFunction,
  anAsyncIterable,
  aPath,
  aString,
  aUint8Array,
  checkArgument,
  checkDependencies,
  checkOptions,
  isThenable,
  onAbort,
  Semaphore,
  TransferWindow,
  toAbortError,
  withSource,
} from "@octopii/common";
import type { Connection, PeerIdentity, Stream } from "@octopii/interfaces";
import { anchorPath, resolvePath } from "@octopii/system";
import {
  type LaneConnection,
  type ResolvedDependencies,
  resolveDependencies,
  type ShippingLaneDependencies,
} from "./dependencies.js";
import { createLocalError, LaneError } from "./errors.js";
import { baseName, checkName, encodeMetadata } from "./name.js";
import {
  getDefaultChunkBytes,
  resolveShippingLaneOptions,
  type ShippingLaneConfig,
  type ShippingLaneOptions,
} from "./options.js";
import { failureNumbers } from "./protocol/failure-codes.js";
import { fetchProtocol, idBytes, laneProtocol } from "./protocol/frame-format.js";
import { createBatchIds } from "./protocol/tree-digest.js";
import { Inbox } from "./receiver/inbox.js";
import { IncomingQueue } from "./receiver/incoming-queue.js";
import { PartialFileStore } from "./receiver/partial-file-store.js";
import { fetchRules } from "./receiver/receive-rules.js";
import { Receiver } from "./receiver/receiver.js";
import { rejectStream } from "./receiver/reject-stream.js";
import { MemoryBudget } from "./receiver/target.js";
import { openBatch, sendBatches } from "./sender/directory.js";
import { openFileSource, type SourceLimits } from "./sender/file-source.js";
import { listDirectory } from "./sender/list-directory.js";
import { createRates, type Pacing, type RateLimit } from "./sender/paced-writer.js";
import { Responder } from "./sender/responder.js";
import { copySendOptions, sendRules } from "./sender/send-rules.js";
import { openStream, Sender } from "./sender/sender.js";
import { createMemorySource, type Source, StreamSource } from "./sender/source.js";
import type { ShippingLane, ShippingLaneStats } from "./shipping-lane.js";
import type {
  DirectoryResult,
  FetchOptions,
  OfferHandler,
  OnProgress,
  RequestHandler,
  SendDirectoryOptions,
  SendOptions,
  TransferResult,
} from "./transfer.js";

/** A queued outgoing transfer holds only its options and a few promises. */
const maxWaitingPerConnection = 65_536;

/**
 * Creates a shipping lane. It is idle until it is given a connection.
 * @throws {RangeError} listing every invalid option.
 */
export function createShippingLane(
  dependencies: ShippingLaneDependencies = {},
  options: ShippingLaneOptions = {},
): ShippingLane {
  checkDependencies("createShippingLane()", dependencies);
  return new Lane(resolveDependencies(dependencies), resolveShippingLaneOptions(options));
}

/** The name of a transfer, and a function that opens its source once a send slot is free. */
interface PendingSource {
  readonly name: string;
  readonly open: (limits: SourceLimits) => Promise<Source>;
  /** The rate limit that the batches of a directory share. */
  readonly rates?: readonly RateLimit[];
  /** Returns the stream of the request that the transfer responds to. Default: a new stream. */
  readonly takeStream?: () => Stream;
  readonly onActivity?: () => void;
  /** Default: random bytes. */
  readonly id?: Uint8Array;
}

class Lane implements ShippingLane {
  onOffer: OfferHandler | null = null;
  onRequest: RequestHandler | null = null;
  readonly #dependencies: ResolvedDependencies;
  readonly #config: ShippingLaneConfig;
  readonly #partials: PartialFileStore;
  readonly #inbox: Inbox;
  readonly #budget: MemoryBudget;
  readonly #slots = new Map<LaneConnection, Semaphore>();
  readonly #rates: readonly RateLimit[];
  readonly #closing = new AbortController();
  readonly #running = new Set<Promise<unknown>>();
  readonly #incoming: IncomingQueue;
  #closed: Promise<void> | null = null;
  #sending = 0;
  #sent = 0;
  #sendFailures = 0;
  #rejectedStreams = 0;

  constructor(dependencies: ResolvedDependencies, config: ShippingLaneConfig) {
    this.#dependencies = dependencies;
    this.#config = config;
    this.#partials = new PartialFileStore(dependencies, config);
    this.#inbox = new Inbox(dependencies, this.#partials, config.noProgressTimeoutMs);
    this.#budget = new MemoryBudget(config.maxMemoryTotalBytes);
    this.#rates = createRates(config.maxBytesPerSecond);
    const receive = this.#receive.bind(this);
    this.#incoming = new IncomingQueue(dependencies.clock, config.maxReceivingPerPeer, receive);
  }

  async sendFile(
    connection: LaneConnection,
    path: string,
    options: SendOptions = {},
  ): Promise<TransferResult> {
    checkArgument("sendFile()", "connection", connection, aConnection);
    checkArgument("sendFile()", "path", path, aPath);
    checkOptions("sendFile()", options, sendRules);
    const file = anchorPath(path, this.#dependencies.fileSystem);
    const open = (limits: SourceLimits) => openFileSource(this.#dependencies, file, limits);
    return this.#send(connection, { name: options.name ?? baseName(path), open }, options);
  }

  async sendDirectory(
    connection: LaneConnection,
    path: string,
    options: SendDirectoryOptions = {},
  ): Promise<DirectoryResult> {
    checkArgument("sendDirectory()", "connection", connection, aConnection);
    checkArgument("sendDirectory()", "path", path, aPath);
    checkOptions("sendDirectory()", options, { ...sendRules, filter: aFunction });
    const { fileSystem, logger, random } = this.#dependencies;
    const root = anchorPath(path, fileSystem);
    const batchOptions = copySendOptions(options);
    const name = checkName(options.name ?? baseName(resolvePath(path, fileSystem)));
    const timeoutMs = options.noProgressTimeoutMs ?? this.#config.noProgressTimeoutMs;
    const listing = await this.#withSignal(options, (signal) =>
      listDirectory(this.#dependencies, root, { signal, timeoutMs }, options.filter),
    );
    const rates = createRates(options.maxBytesPerSecond ?? 0);
    const report = this.#guardCallback(options.onProgress);
    const hasMetadata = options.metadata !== undefined;
    const nextId = createBatchIds(listing.id, random);
    return sendBatches({ ...listing, hasMetadata }, logger, report, (batch, onProgress) => {
      const open = (limits: SourceLimits) => openBatch(this.#dependencies, root, batch, limits);
      const pending = { name, open, rates, id: nextId() };
      return this.#send(connection, pending, { ...batchOptions, onProgress });
    });
  }

  async sendBytes(
    connection: LaneConnection,
    bytes: Uint8Array,
    options: SendOptions & { readonly name: string },
  ): Promise<TransferResult> {
    checkArgument("sendBytes()", "connection", connection, aConnection);
    checkArgument("sendBytes()", "bytes", bytes, aUint8Array);
    checkOptions("sendBytes()", options, sendRules);
    checkArgument("sendBytes()", "options.name", options?.name, aString);
    const source = createMemorySource(bytes);
    return this.#send(connection, { name: options.name, open: async () => source }, options);
  }

  async sendStream(
    connection: LaneConnection,
    source: AsyncIterable<Uint8Array>,
    options: SendOptions & { readonly name: string },
  ): Promise<TransferResult> {
    checkArgument("sendStream()", "source", source, anAsyncIterable);
    return withSource("sendStream()", source, (taken) => {
      checkArgument("sendStream()", "connection", connection, aConnection);
      checkOptions("sendStream()", options, sendRules);
      checkArgument("sendStream()", "options.name", options?.name, aString);
      const open = async () => new StreamSource(taken, this.#dependencies.scheduler);
      return this.#send(connection, { name: options.name, open }, options);
    });
  }

  async fetchFile(
    connection: LaneConnection,
    name: string,
    path: string,
    options: FetchOptions = {},
  ): Promise<TransferResult> {
    checkArgument("fetchFile()", "connection", connection, aConnection);
    checkArgument("fetchFile()", "name", name, aString);
    checkArgument("fetchFile()", "path", path, aPath);
    checkOptions("fetchFile()", options, fetchRules);
    const noProgressTimeoutMs = options.noProgressTimeoutMs ?? this.#config.noProgressTimeoutMs;
    const config = { ...this.#config, noProgressTimeoutMs };
    const file = anchorPath(path, this.#dependencies.fileSystem);
    const copy = { ...options };
    return this.#start(connection, name, options, (signal) => {
      const stream = openStream(connection, name, fetchProtocol);
      return this.#createReceiver(stream, connection, config).fetch(name, file, copy, signal);
    });
  }

  acceptStream(stream: Stream, connection: LaneConnection): boolean {
    checkArgument("acceptStream()", "stream.protocol", stream?.protocol, aString);
    checkArgument("acceptStream()", "connection", connection, aConnection);
    if (stream.protocol !== laneProtocol && stream.protocol !== fetchProtocol) return false;
    const rejection = this.#findRejection(stream, connection.peer);
    if (rejection !== null) this.#rejectStream(stream, connection.peer, rejection);
    else this.#incoming.add(stream, connection);
    return true;
  }

  serve(connection: Connection): void {
    checkArgument("serve()", "connection", connection, aConnection);
    connection.onStream = (stream) => {
      if (this.acceptStream(stream, connection)) return;
      const code = failureNumbers.OCTOPII_LANE_PROTOCOL;
      stream.reset(code);
      stream.stop(code);
    };
  }

  async cleanUp(directory: string): Promise<number> {
    checkArgument("cleanUp()", "directory", directory, aPath);
    return this.#partials.clearTree(anchorPath(directory, this.#dependencies.fileSystem));
  }

  stats(): ShippingLaneStats {
    let waiting = 0;
    for (const slots of this.#slots.values()) waiting += slots.waiting;
    const sending = this.#sending - waiting;
    return {
      sending,
      waiting,
      receiving: this.#incoming.receiving,
      sent: this.#sent,
      sendFailures: this.#sendFailures,
      rejectedStreams: this.#rejectedStreams,
    };
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#closing.abort(createClosedError());
    for (const [stream, { peer }] of this.#incoming.takeAll())
      this.#rejectStream(stream, peer, createClosedError());
    await Promise.allSettled(this.#running);
  }

  #send(
    connection: LaneConnection,
    pending: PendingSource,
    options: SendOptions,
  ): Promise<TransferResult> {
    const copy = copySendOptions(options);
    return this.#start(connection, pending.name, options, (signal) =>
      this.#sendNow(connection, pending, copy, signal),
    );
  }

  /** Queues, runs and counts a transfer that this lane starts. */
  async #start(
    connection: LaneConnection,
    name: string,
    options: SendOptions,
    run: (signal: AbortSignal) => Promise<TransferResult>,
  ): Promise<TransferResult> {
    if (options.signal?.aborted) throw toAbortError(options.signal.reason);
    if (this.#closed !== null) throw createClosedError();
    checkName(name);
    // Called only to validate, so that invalid metadata fails before the transfer waits for a slot.
    encodeMetadata(options.metadata ?? {});
    this.#sending += 1;
    try {
      const result = await this.#track(
        this.#withSignal(options, (signal) => this.#runInSlot(connection, run, signal)),
      );
      this.#sent += 1;
      return result;
    } catch (error) {
      this.#sendFailures += 1;
      throw error;
    } finally {
      this.#sending -= 1;
    }
  }

  /** Runs `work` with a signal that aborts when the caller's does or the lane closes. */
  async #withSignal<Value>(
    options: SendOptions,
    work: (signal: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    if (options.signal?.aborted) throw toAbortError(options.signal.reason);
    if (this.#closed !== null) throw createClosedError();
    const controller = new AbortController();
    const unsubscribes = [
      onAbort(options.signal, (reason) => controller.abort(toAbortError(reason))),
      onAbort(this.#closing.signal, (reason) => controller.abort(reason)),
    ];
    try {
      return await work(controller.signal);
    } finally {
      for (const unsubscribe of unsubscribes) unsubscribe();
    }
  }

  async #runInSlot(
    connection: LaneConnection,
    run: (signal: AbortSignal) => Promise<TransferResult>,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const slots = this.#getSlots(connection);
    try {
      this.#checkSendQueue(slots);
      await slots.acquire(signal);
      try {
        return await run(signal);
      } finally {
        slots.release();
      }
    } finally {
      if (slots.active === 0 && this.#slots.get(connection) === slots)
        this.#slots.delete(connection);
    }
  }

  async #sendNow(
    connection: LaneConnection,
    pending: PendingSource,
    options: SendOptions,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const { peer } = connection;
    const { metadata = {}, noProgressTimeoutMs = this.#config.noProgressTimeoutMs } = options;
    const source = await pending.open({ signal, timeoutMs: noProgressTimeoutMs });
    try {
      const chunkBytes = this.#config.chunkBytes ?? getDefaultChunkBytes(source.size);
      signal.throwIfAborted();
      const transfer = {
        id: pending.id ?? this.#dependencies.random.bytes(idBytes),
        name: pending.name,
        size: source.size,
        attributes: source.attributes,
        chunkBytes,
        metadata,
        entries: source.entries,
      };
      const stream = pending.takeStream?.() ?? openStream(connection, pending.name);
      const onProgress = this.#guardCallback(options.onProgress);
      const sender = new Sender({
        dependencies: this.#dependencies,
        peer,
        stream,
        source,
        transfer,
        pacing: this.#getPacing(
          connection,
          pending.rates ?? createRates(options.maxBytesPerSecond ?? 0),
        ),
        noProgressTimeoutMs,
        onProgress,
        onActivity: pending.onActivity,
      });
      return await sender.run(signal);
    } finally {
      await source.close();
    }
  }

  /** @throws {LaneError} `BUSY` if a new transfer could neither start nor wait. */
  #checkSendQueue({ active, waiting }: Semaphore): void {
    const { maxSendingPerConnection } = this.#config;
    if (active < maxSendingPerConnection || waiting < maxWaitingPerConnection) return;
    const message = `This connection has ${active} active and ${waiting} waiting transfers. Await some before you start more, or raise maxSendingPerConnection on this lane.`;
    throw new LaneError("OCTOPII_LANE_BUSY", message);
  }

  #getPacing(connection: LaneConnection, rates: readonly RateLimit[]): Pacing {
    const window = new TransferWindow(connection, this.#dependencies.clock);
    return { window, rates: [...this.#rates, ...rates] };
  }

  #getSlots(connection: LaneConnection): Semaphore {
    const known = this.#slots.get(connection);
    if (known !== undefined) return known;
    const slots = new Semaphore(this.#config.maxSendingPerConnection);
    this.#slots.set(connection, slots);
    return slots;
  }

  /** Returns the reason to reject a new transfer from `peer`, or null to admit it. */
  #findRejection({ protocol }: Stream, peer: PeerIdentity): LaneError | null {
    if (this.#closed !== null) return createClosedError();
    if (protocol === fetchProtocol && this.onRequest === null)
      return new LaneError("OCTOPII_LANE_REJECTED", "The peer has no onRequest handler.");
    if (protocol === laneProtocol && this.onOffer === null)
      return new LaneError("OCTOPII_LANE_REJECTED", "The receiver does not accept transfers.");
    return this.#incoming.findRejection(peer);
  }

  #rejectStream(stream: Stream, peer: PeerIdentity, rejection: LaneError): void {
    this.#rejectedStreams += 1;
    rejectStream(stream, peer, rejection, this.#dependencies.logger);
  }

  #createReceiver(stream: Stream, connection: LaneConnection, config = this.#config): Receiver {
    const { peer } = connection;
    return new Receiver({
      dependencies: this.#dependencies,
      config,
      peer,
      connection,
      stream,
      inbox: this.#inbox,
      budget: this.#budget,
      guardCallback: (onProgress) => this.#guardCallback(onProgress),
      closing: this.#closing.signal,
      onProgress: () => this.#incoming.reportProgress(),
    });
  }

  /**
   * A response runs in the slot of its request. If it needed a send slot too, two lanes whose slots
   * are full of fetches from each other would deadlock.
   */
  #createResponder(stream: Stream, connection: LaneConnection): Responder {
    const onActivity = () => this.#incoming.reportProgress();
    return new Responder({
      dependencies: this.#dependencies,
      peer: connection.peer,
      stream,
      config: this.#config,
      closing: this.#closing.signal,
      onActivity,
      send: ({ name, path, takeStream }, options) => {
        const open = (limits: SourceLimits) => openFileSource(this.#dependencies, path, limits);
        const pending = { name, open, takeStream, onActivity };
        return this.#withSignal(options, (signal) =>
          this.#sendNow(connection, pending, options, signal),
        );
      },
    });
  }

  #receive(stream: Stream, connection: LaneConnection): Promise<void> {
    const running =
      stream.protocol === fetchProtocol
        ? this.#createResponder(stream, connection).run((request) => this.onRequest?.(request))
        : this.#createReceiver(stream, connection).run((offer) => this.onOffer?.(offer));
    void this.#track(running);
    return running;
  }

  async #track<Value>(work: Promise<Value>): Promise<Value> {
    this.#running.add(work);
    try {
      return await work;
    } finally {
      this.#running.delete(work);
    }
  }

  #guardCallback(onProgress: OnProgress | undefined): OnProgress {
    if (onProgress === undefined) return () => undefined;
    const logFailure = (err: unknown): void =>
      this.#dependencies.logger.warn({ err }, "Progress callback failed");
    return (progress) => {
      try {
        const result: unknown = onProgress(progress);
        if (isThenable(result)) result.then(undefined, logFailure);
      } catch (error) {
        logFailure(error);
      }
    };
  }
}

const createClosedError = (): LaneError =>
  createLocalError(
    "OCTOPII_LANE_CLOSED",
    "The shipping lane is closed. Create a new one.",
    "its shipping lane was closed",
  );
