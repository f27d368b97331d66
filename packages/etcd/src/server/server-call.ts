import type { IncomingHttpHeaders } from "node:http";
import type { Readable, Writable } from "node:stream";
import { getErrorMessage, maxTimerMs } from "@octopii/common";
import type { Logger, Scheduler, Timer } from "@octopii/interfaces";
import { createEtcdError, toGrpcError } from "./errors.js";
import type { Message, MessageName } from "./messages.js";
import { encodeProtobuf } from "./protobuf.js";
import { Code, GrpcError, type Method, type StreamCall, type UnaryCall } from "./service.js";

/** How one protocol carries a call. The methods that read throw a `GrpcError`. */
export interface Wire {
  readonly input: Readable;
  readonly output: Writable;
  /** Returns the requests that `chunk` completes. */
  split(chunk: Buffer): Buffer[];
  /** Returns the requests that the end of the input completes. */
  flush(isRequired: boolean): Buffer[];
  decode(type: MessageName, bytes: Buffer): Message;
  encode(type: MessageName, message: object): Uint8Array;
  /** Starts the response if necessary, and returns what to write for the parts of one message. */
  frame(parts: readonly Uint8Array[]): Uint8Array[];
  /** Writes `last`, and then the status. */
  end(error: GrpcError | undefined, last?: Uint8Array): void;
}

/** What a call needs from its server. */
export interface CallHost {
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** The calls whose streams are open. One that is over may still hold an unsent response. */
  readonly calls: Set<ServerCall>;
  readonly maxBufferedBytes: number;
  /** The memory that all calls hold. */
  bufferedBytes: number;
  createHeader(revision: number): object;
}

/** etcd's default `--max-request-bytes`. */
const maxWriteBytes = 1.5 * 1024 * 1024;
/** Roughly the memory of a stream without messages. */
const callOverheadBytes = 8 * 1024;
const unitsMs = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };
/** Shared, because creating an error for every call is slow. */
const callEndedError = new GrpcError(Code.canceled, "context canceled");
/** From calls that have returned. A new signal for each call took 6 % of a node's CPU time. */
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
  /** The size of a stream's incomplete request. */
  #inputBytes = 0;
  #mayWrite: boolean;
  #hasStarted = false;
  #hasInputEnded = false;
  #hasReturned = false;
  #isWritingParts = false;
  #isOver = false;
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

  authorize(access: Method["access"]): void {
    this.#authorize(access);
    this.#mayWrite ||= access === "write";
  }

  hold(bytes: number): void {
    const host = this.#host;
    if (!host.calls.has(this)) return;
    this.#heldBytes += bytes;
    host.bufferedBytes += bytes;
    if (host.bufferedBytes <= host.maxBufferedBytes) return;
    // Ending the largest calls spares the clients that read their responses.
    for (const call of [...host.calls].sort((a, b) => b.#heldBytes - a.#heldBytes))
      if (host.bufferedBytes > 0.9 * host.maxBufferedBytes) call.#evict();
  }

  /** Ends the call from outside. A unary method that has started may have written already. */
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
      const bytes = isStream && first !== undefined ? -this.#inputBytes : (chunk?.length ?? 0);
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
      const request = this.#requests.shift();
      if (request !== undefined) yield this.#decode(request);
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
    const request = this.#wire.decode(type, bytes);
    // JSON is larger than the message that etcd measures.
    if (bytes.length > maxWriteBytes && encodeProtobuf(type, request).length > maxWriteBytes)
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

  /** A stream that the client has reset emits `close` only later. */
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
    // etcd's texts have no room for the cause and the remedy.
    if (error !== cause && (error.code === Code.unknown || /large|denied/.test(error.message)))
      this.#host.logger.warn(
        { method: this.method.path, error: getErrorMessage(cause) },
        "etcd call failed",
      );
    this.#end(error);
  }

  #end(error: GrpcError | undefined, last?: Uint8Array): void {
    if (this.#checkOver()) return;
    // A status cannot follow half a message.
    if (this.#isWritingParts) this.#wire.output.destroy(error);
    else this.#wire.end(error, last);
    this.#release();
  }

  #evict(): void {
    const { logger, maxBufferedBytes } = this.#host;
    const fields = { method: this.method.path, bytes: this.#heldBytes, maxBufferedBytes };
    logger.warn(fields, "Ended an etcd call that held too much memory");
    const message = `Calls hold more than maxBufferedBytes (${maxBufferedBytes}), and this is one of the largest. Set a limit, or use RangeStream.`;
    const error = new GrpcError(Code.resourceExhausted, message);
    // A status would wait behind the responses that the client does not read.
    if (this.#isOver || this.#wire.output.writableLength > 0) this.#wire.output.destroy(error);
    else this.interrupt(error);
    this.#unregister();
  }

  #unregister(): void {
    if (this.#host.calls.delete(this)) this.#host.bufferedBytes -= this.#heldBytes;
    this.#release();
  }

  #release(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#parts.length = 0;
    this.#deadline?.cancel();
    this.#wire.input.resume();
    this.#wakeReader?.();
    this.#wakeWriters?.();
    if (!this.#hasReturned) this.#controller.abort(callEndedError);
    else if (spareControllers.length < maxSpareControllers) spareControllers.push(this.#controller);
  }
}
