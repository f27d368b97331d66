import type { IncomingHttpHeaders } from "node:http";
import type { Readable, Writable } from "node:stream";
import { getErrorMessage, maxTimerMs, type RejectionLog, type TimeShare } from "@octopii/common";
import type { Clock, Logger, Scheduler, Timer } from "@octopii/interfaces";
import { createEtcdError, losesRemedy, toGrpcError } from "./errors.js";
import type { Message, MessageName } from "./messages.js";
import { encodeProtobuf } from "./protobuf.js";
import { Code, GrpcError, type Method, type StreamCall, type UnaryCall } from "./service.js";

/**
 * The framing and encoding of one call, in gRPC or in the JSON gateway's format. `split`, `flush`
 * and `decode` throw a `GrpcError` for invalid input.
 */
export interface Wire {
  readonly input: Readable;
  readonly output: Writable;
  /** Buffers a chunk of input, and returns the encoded requests that are now complete. */
  split(chunk: Buffer): Buffer[];
  /**
   * Called at the end of the input. Returns any request that is still buffered.
   * @param isRequired - True if the method needs one request and has not received it yet.
   */
  flush(isRequired: boolean): Buffer[];
  decode(type: MessageName, bytes: Buffer): Message;
  encode(type: MessageName, message: object): Uint8Array;
  /**
   * Returns the buffers to write for one response message, which was encoded in `parts`. Sends the
   * response headers first, unless they have been sent.
   */
  frame(parts: readonly Uint8Array[]): Uint8Array[];
  /** Ends the response: writes the final bytes `last`, if any, and reports success or `error`. */
  end(error: GrpcError | undefined, last?: Uint8Array): void;
}

/** What a call needs from its server. */
export interface CallHost {
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly rejections: RejectionLog;
  /** Paces the work that a client can trigger for many calls at once. */
  readonly share: TimeShare;
  /**
   * The calls whose HTTP streams are open. This includes finished calls whose clients have not read
   * the whole response, because those still hold memory.
   */
  readonly calls: Set<ServerCall>;
  readonly maxRequestBytes: number;
  readonly maxBufferedBytes: number;
  /** The memory that all calls hold. */
  bufferedBytes: number;
  createHeader(revision: number): object;
}

/** Roughly the memory of a stream without messages. */
const callOverheadBytes = 8 * 1024;
/** Tiny chunks of a request take more memory than their length. */
const minChunkBytes = 1024;
const requestTimeoutMs = 20_000;
const unitsMs = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };
/** The abort reason of all calls. It is shared because creating an error per call is slow. */
const callEndedError = new GrpcError(Code.canceled, "context canceled");
/**
 * A pool of controllers that were never aborted, left by unary calls that returned normally.
 * Creating a new signal for each call took 6 % of a node's CPU time.
 */
const spareControllers: AbortController[] = [];
const maxSpareControllers = 1_000;

/** Runs one call of a method: its requests, responses, deadline and status. */
export class ServerCall implements UnaryCall, StreamCall {
  readonly method: Method;
  readonly metadata: IncomingHttpHeaders;
  readonly #authorize: UnaryCall["authorize"];
  readonly #wire: Wire;
  readonly #host: CallHost;
  readonly #controller = spareControllers.pop() ?? new AbortController();
  readonly #parts: Uint8Array[] = [];
  readonly #requests: Buffer[] = [];
  #heldBytes = 0;
  /** The bytes received so far of the current request, which are included in `#heldBytes`. */
  #inputBytes = 0;
  #mayWrite: boolean;
  /** Whether a method that takes a single request has been invoked. */
  #hasStarted = false;
  #hasInputEnded = false;
  /** Whether a unary method has returned its response. */
  #hasReturned = false;
  #isWritingParts = false;
  /** Whether the call has ended, for any reason. Nothing more is read or sent. */
  #isOver = false;
  #firstCheckedAt: number | undefined;
  #deadline: Timer | undefined;
  #drained: Promise<void> | undefined;
  #wakeReader: (() => void) | undefined;
  #wakeWriters: (() => void) | undefined;

  constructor(
    method: Method,
    metadata: IncomingHttpHeaders,
    authorize: UnaryCall["authorize"],
    wire: Wire,
    host: CallHost,
  ) {
    this.method = method;
    this.metadata = metadata;
    this.#authorize = authorize;
    this.#mayWrite = method.access === "write";
    this.#wire = wire;
    this.#host = host;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  start(): void {
    const { method } = this;
    const wire = this.#wire;
    this.#host.calls.add(this);
    const [, amount, unit] = /^(\d{1,8})([HMSmun])$/.exec(`${this.metadata["grpc-timeout"]}`) ?? [];
    if (unit !== undefined)
      this.#deadline = this.#host.scheduler.setTimer(
        Math.min(Math.ceil(Number(amount) * unitsMs[unit as "m"]), maxTimerMs),
        () => this.#end(new GrpcError(Code.deadlineExceeded, "context deadline exceeded")),
      );
    wire.output.on("close", () => this.#unregister());
    wire.input.on("data", (chunk: Buffer) => this.#receive(chunk));
    wire.input.on("end", () => this.#receive(undefined));
    if ("stream" in method) this.#settle(method.stream(this.#readRequests(), this));
    this.hold(callOverheadBytes);
  }

  authorize(access: Method["access"], details?: object): void {
    this.#authorize(access, details);
    this.#mayWrite ||= access === "write";
  }

  /** Call it periodically. @throws if the method's single request takes too long to arrive. */
  checkRequestTimeout(clock: Clock): void {
    if (this.#hasStarted || "stream" in this.method) return;
    this.#firstCheckedAt ??= clock.now();
    if (clock.now() - this.#firstCheckedAt > requestTimeoutMs)
      throw new GrpcError(Code.deadlineExceeded, `No whole request after ${requestTimeoutMs} ms.`);
  }

  hold(bytes: number): void {
    const host = this.#host;
    if (!host.calls.has(this)) return;
    this.#heldBytes += bytes;
    host.bufferedBytes += bytes;
    if (host.bufferedBytes <= host.maxBufferedBytes) return;
    // End the calls that hold the most memory, until 10 % of the limit is free. Clients that read
    // their responses promptly hold little, so they are usually unaffected.
    for (const call of [...host.calls].sort((a, b) => b.#heldBytes - a.#heldBytes))
      if (host.bufferedBytes > 0.9 * host.maxBufferedBytes) call.#evict();
  }

  /**
   * Ends the call with `error`, without waiting for its method. If a unary write has started, it
   * may still commit, so the client receives a timeout instead, which means an unknown outcome.
   */
  interrupt(error: unknown): void {
    const isUnknown = this.#hasStarted && this.#mayWrite && "unary" in this.method;
    this.#fail(isUnknown ? createEtcdError("TIMEOUT") : error);
  }

  send(response: object): Promise<void> {
    if (this.#checkOver()) return Promise.resolve();
    const bytes = Buffer.concat(this.#wire.frame([this.#encode(response)]));
    const drained = this.#write(bytes, () => this.hold(-bytes.length));
    this.hold(bytes.length);
    return drained;
  }

  async addPart(part: object): Promise<void> {
    await new Promise<void>((resolve) => this.#host.scheduler.nextTurn(resolve));
    if (this.#isOver) throw callEndedError;
    const bytes = this.#encode(part);
    this.#parts.push(bytes);
    this.hold(bytes.length);
  }

  /** @param chunk - Undefined at the end of the input. */
  #receive(chunk: Buffer | undefined): void {
    if (this.#isOver || this.#hasStarted) return;
    const { method } = this;
    try {
      const isStream = "stream" in method;
      const requests = chunk ? this.#wire.split(chunk) : this.#wire.flush(!isStream);
      const [first] = requests;
      const chunkBytes = Math.max(chunk?.length ?? 0, minChunkBytes);
      const bytes = isStream && first !== undefined ? -this.#inputBytes : chunkBytes;
      this.#inputBytes += bytes;
      this.hold(bytes);
      if (this.#isOver) return;
      if (isStream) {
        for (const request of requests) this.#requests.push(request);
        if (first !== undefined) this.#wire.input.pause();
        this.#hasInputEnded = chunk === undefined;
        this.#wakeReader?.();
      } else if (first !== undefined) {
        const request = this.#decode(first);
        this.#hasStarted = true;
        this.#settle(
          "unary" in method
            ? method.unary(request, this).then((response) => this.#reply(response))
            : method.serverStream(request, this),
        );
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  async *#readRequests(): AsyncGenerator<never> {
    while (!this.#isOver) {
      const turn = this.#host.share.step();
      const request = turn ? undefined : this.#requests.shift();
      if (turn) await turn;
      else if (request !== undefined) yield this.#decode(request);
      else if (this.#hasInputEnded) return;
      else
        await new Promise<void>((resolve) => {
          this.#wakeReader = resolve;
          this.#wire.input.resume();
        });
    }
  }

  #decode(bytes: Buffer): never {
    const type = this.method.requestType;
    const { maxRequestBytes } = this.#host;
    const request = this.#wire.decode(type, bytes);
    // etcd's limit applies to the protobuf encoding. JSON is larger, so re-encode a request that
    // seems too large before rejecting it.
    if (bytes.length > maxRequestBytes && encodeProtobuf(type, request).length > maxRequestBytes)
      throw createEtcdError("TOO_LARGE");
    return request as never;
  }

  #encode(response: object): Uint8Array {
    const { revision } = response as { revision?: number };
    const header = revision === undefined ? undefined : this.#host.createHeader(revision);
    return this.#wire.encode(this.method.responseType, header ? { ...response, header } : response);
  }

  async #reply(response: object): Promise<void> {
    this.#hasReturned = true;
    if (this.#checkOver()) return;
    const last = this.#encode(response);
    this.hold(last.length);
    if (this.#isOver) return;
    const isWhole = this.#parts.length === 0;
    const buffers = this.#wire.frame([...this.#parts.splice(0), last]);
    if (isWhole) return this.#end(undefined, Buffer.concat(buffers));
    this.#isWritingParts = true;
    for (const buffer of buffers) if (!this.#checkOver()) await this.#write(buffer);
    this.#isWritingParts = false;
  }

  async #write(bytes: Uint8Array, onWritten?: () => void): Promise<void> {
    const { output } = this.#wire;
    if (output.write(bytes, onWritten)) return;
    this.#drained ??= new Promise((resolve) => {
      this.#wakeWriters = resolve;
      output.once("drain", () => {
        this.#drained = undefined;
        resolve();
      });
    });
    return this.#drained;
  }

  /**
   * Returns whether the call is over, and ends it first if the client has reset the stream. This
   * checks the stream directly, because its `close` event arrives later.
   */
  #checkOver(): boolean {
    const { output } = this.#wire;
    if (output.destroyed || output.closed) this.#release();
    return this.#isOver;
  }

  #settle(work: Promise<void>): void {
    work.then(
      () => this.#end(undefined),
      (error: unknown) => this.#fail(error),
    );
  }

  #fail(cause: unknown): void {
    if (this.#isOver) return;
    const error = toGrpcError(cause);
    if (error !== cause && (error.code === Code.unknown || losesRemedy(cause)))
      this.#host.rejections.warn(
        `${this.method.path} ${error.code}`,
        { method: this.method.path, error: getErrorMessage(cause) },
        "etcd call failed",
      );
    this.#end(error);
  }

  #end(error: GrpcError | undefined, last?: Uint8Array): void {
    if (this.#checkOver()) return;
    // If only some parts of the response were written, no status can follow, so reset the stream.
    if (this.#isWritingParts) this.#wire.output.destroy(error);
    else this.#wire.end(error, last);
    this.#release();
  }

  /** Ends this call to free its memory. */
  #evict(): void {
    const { rejections, maxBufferedBytes } = this.#host;
    const fields = { method: this.method.path, bytes: this.#heldBytes, maxBufferedBytes };
    rejections.warn(fields.method, fields, "Ended an etcd call that held too much memory");
    const message = `Calls hold more than maxBufferedBytes (${maxBufferedBytes}), and this is one of the largest. Set a limit, or use RangeStream.`;
    const error = new GrpcError(Code.resourceExhausted, message);
    // Reset the stream if it has unsent data. A status would queue behind that data, and the memory
    // would stay in use until the client read it.
    if (this.#isOver || this.#wire.output.writableLength > 0) this.#wire.output.destroy(error);
    else this.interrupt(error);
    this.#unregister();
  }

  /** Removes the call from the server's memory accounting, and ends it if it is still running. */
  #unregister(): void {
    if (this.#host.calls.delete(this)) this.#host.bufferedBytes -= this.#heldBytes;
    this.#release();
  }

  /** Marks the call as over, wakes everything that waits on it, and aborts a running method. */
  #release(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#parts.length = 0;
    this.#deadline?.cancel();
    this.#wire.input.resume();
    this.#wakeReader?.();
    this.#wakeWriters?.();
    // A connection that closes ends thousands of calls at once.
    if (!this.#hasReturned) this.#host.share.run(() => this.#controller.abort(callEndedError));
    else if (spareControllers.length < maxSpareControllers) spareControllers.push(this.#controller);
  }
}
