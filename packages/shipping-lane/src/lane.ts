import { basename } from "node:path";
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
  createRates,
  ratesKey,
  Semaphore,
  toAbortError,
  withSource,
} from "@octopii/common";
import type { Connection, PeerIdentity, Stream } from "@octopii/interfaces";
import { anchorPath, resolvePath } from "@octopii/system";
import { copySendOptions, fetchRules, sendRules } from "./call-rules.ts";
import {
  type LaneConnection,
  type ResolvedDependencies,
  resolveDependencies,
  type ShippingLaneDependencies,
} from "./dependencies.ts";
import { createClosedError, LaneError } from "./errors.ts";
import { guardCallback, type LaneContext, withSignal } from "./lane-context.ts";
import { checkMetadata, checkName } from "./name.ts";
import {
  resolveShippingLaneOptions,
  type ShippingLaneConfig,
  type ShippingLaneOptions,
} from "./options.ts";
import { failureNumbers, toFailureNumber } from "./protocol/failure-codes.ts";
import { fetchProtocol, laneProtocol } from "./protocol/frame-format.ts";
import { createAbortFrame } from "./protocol/incoming-protocol.ts";
import { createBatchIds } from "./protocol/tree-digest.ts";
import { Inbox } from "./receiver/inbox.ts";
import { IncomingQueue } from "./receiver/incoming-queue.ts";
import { Receiver } from "./receiver/receiver.ts";
import { openBatch, sendBatches } from "./sender/directory.ts";
import { openFileSource, type SourceContext } from "./sender/file-source.ts";
import { listDirectory } from "./sender/list-directory.ts";
import { Responder } from "./sender/responder.ts";
import { openStream, type PendingSource, sendSource } from "./sender/sender.ts";
import { createMemorySource, StreamSource } from "./sender/source.ts";
import type { ShippingLane, ShippingLaneStats } from "./shipping-lane.ts";
import type {
  DirectoryResult,
  FetchOptions,
  OfferHandler,
  RequestHandler,
  SendDirectoryOptions,
  SendOptions,
  TransferResult,
} from "./transfer.ts";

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

class Lane implements ShippingLane {
  onOffer: OfferHandler | null = null;
  onRequest: RequestHandler | null = null;
  readonly #context: LaneContext;
  readonly #inbox: Inbox;
  readonly #slots = new Map<LaneConnection, Semaphore>();
  readonly #closing = new AbortController();
  readonly #running = new Set<Promise<unknown>>();
  readonly #incoming: IncomingQueue;
  #closed: Promise<void> | null = null;
  #sending = 0;
  #sent = 0;
  #sendFailures = 0;
  #rejectedStreams = 0;

  constructor(dependencies: ResolvedDependencies, config: ShippingLaneConfig) {
    this.#context = {
      ...dependencies,
      config,
      rates: createRates(config.maxBytesPerSecond),
      closing: this.#closing.signal,
      onActivity: () => this.#incoming.reportProgress(),
    };
    Object.defineProperty(this, ratesKey, { value: this.#context.rates });
    this.#inbox = new Inbox(this.#context);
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
    const file = anchorPath(path, this.#context.fileSystem);
    const open = (context: SourceContext) => openFileSource(context, file);
    return this.#send(connection, { name: options.name ?? basename(path), open }, options);
  }

  async sendDirectory(
    connection: LaneConnection,
    path: string,
    options: SendDirectoryOptions = {},
  ): Promise<DirectoryResult> {
    checkArgument("sendDirectory()", "connection", connection, aConnection);
    checkArgument("sendDirectory()", "path", path, aPath);
    checkOptions("sendDirectory()", options, { ...sendRules, filter: aFunction });
    const { config, fileSystem, logger, random } = this.#context;
    const root = anchorPath(path, fileSystem);
    const batchOptions = copySendOptions(options);
    const name = checkName(options.name ?? basename(resolvePath(path, fileSystem)));
    const timeoutMs = options.noProgressTimeoutMs ?? config.noProgressTimeoutMs;
    const listing = await withSignal(this.#context, options.signal, (signal) =>
      listDirectory({ ...this.#context, root, signal, timeoutMs }, options.filter),
    );
    const rates = createRates(options.maxBytesPerSecond ?? 0);
    const report = guardCallback(this.#context, options.onProgress);
    const hasMetadata = options.metadata !== undefined;
    const nextId = createBatchIds(listing.id, random);
    return sendBatches({ ...listing, hasMetadata }, logger, report, (batch, onProgress) => {
      const open = (context: SourceContext) => openBatch({ ...context, root }, batch);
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
      const open = async () => new StreamSource(taken, this.#context.scheduler);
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
    const { config } = this.#context;
    const { noProgressTimeoutMs = config.noProgressTimeoutMs, ...copy } = options;
    const context = { ...this.#context, config: { ...config, noProgressTimeoutMs } };
    const file = anchorPath(path, this.#context.fileSystem);
    return this.#start(connection, name, options, (signal) => {
      const stream = openStream(connection, name, fetchProtocol);
      return new Receiver(context, stream, connection.peer, this.#inbox).fetch(
        name,
        file,
        copy,
        signal,
      );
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
    return this.#inbox.partials.clearTree(anchorPath(directory, this.#context.fileSystem));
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
      sendSource(this.#context, connection, pending, copy, signal),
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
    // Invalid metadata must fail before the transfer waits for a slot.
    checkMetadata(options.metadata ?? {});
    this.#sending += 1;
    try {
      const result = await this.#track(
        withSignal(this.#context, options.signal, (signal) =>
          this.#runInSlot(connection, run, signal),
        ),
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

  async #runInSlot(
    connection: LaneConnection,
    run: (signal: AbortSignal) => Promise<TransferResult>,
    signal: AbortSignal,
  ): Promise<TransferResult> {
    const { maxSendingPerConnection } = this.#context.config;
    const slots = this.#slots.getOrInsertComputed(
      connection,
      () => new Semaphore(maxSendingPerConnection),
    );
    if (slots.waiting >= maxWaitingPerConnection) {
      const message = `This connection has ${slots.active} active and ${slots.waiting} waiting transfers. Await some before you start more, or raise maxSendingPerConnection on this lane.`;
      throw new LaneError("OCTOPII_LANE_BUSY", message);
    }
    try {
      return await slots.run(signal, () => run(signal));
    } finally {
      if (slots.active === 0 && this.#slots.get(connection) === slots)
        this.#slots.delete(connection);
    }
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

  /** Sends `rejection` to the peer and releases a stream that was never read. */
  #rejectStream(stream: Stream, peer: PeerIdentity, rejection: LaneError): void {
    const { logger } = this.#context;
    this.#rejectedStreams += 1;
    logger.warn({ peer: peer.name, err: rejection }, "Incoming transfer rejected");
    try {
      stream.write(createAbortFrame(rejection));
    } catch (error) {
      logger.debug({ peer: peer.name, err: error }, "Failed to send the rejection to the peer");
    }
    stream.end();
    stream.stop(toFailureNumber(rejection));
  }

  #receive(stream: Stream, connection: LaneConnection): Promise<void> {
    const running =
      stream.protocol === fetchProtocol
        ? new Responder(this.#context, stream, connection).run((request) =>
            this.onRequest?.(request),
          )
        : new Receiver(this.#context, stream, connection.peer, this.#inbox).run((offer) =>
            this.onOffer?.(offer),
          );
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
}
