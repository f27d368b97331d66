import { describeCause, type Messages, toAbortError } from "@octopii/common";
import { isRpcError, RpcError } from "../errors.ts";
import { createFrame } from "../frames/frame-encoder.ts";
import { frameTypes, headerBytes } from "../frames/frame-format.ts";
import type { StreamMethod } from "../method.ts";
import type { RpcStatus } from "../status.ts";
import { Duplex } from "../streaming/duplex.ts";
import type { ClientStream } from "./client-stream.ts";
import type { OutboundCall } from "./outbound-call.ts";

/** The arguments of an {@link OutboundStream}. */
export interface OutboundStreamFields<Request, Response> {
  readonly method: StreamMethod<Request, Response>;
  readonly requests: Messages<Request>;
  readonly signal: AbortSignal | undefined;
  readonly maxFrameBytes: number;
  /** Called if the call ends before it has started to read `requests`. */
  onUnsent(): void;
  /** Queues the request that opens the call, or throws. */
  start(): { readonly call: OutboundCall; readonly stream: ClientStream };
}

/** The caller's side of a streaming call. The first `next()` starts it. */
export class OutboundStream<Request, Response> implements AsyncIterableIterator<Response> {
  readonly #fields: OutboundStreamFields<Request, Response>;
  #duplex: Duplex<Request, Response> | null = null;
  #cancel: ((status: RpcStatus, message: string, cause?: unknown) => void) | null = null;
  #isStarted = false;

  constructor(fields: OutboundStreamFields<Request, Response>) {
    this.#fields = fields;
  }

  next(): Promise<IteratorResult<Response, undefined>> {
    if (!this.#isStarted) {
      this.#isStarted = true;
      try {
        this.#start();
      } catch (error) {
        this.#fields.onUnsent();
        return Promise.reject(error);
      }
    }
    const receiver = this.#duplex?.receiver;
    if (receiver === undefined) return Promise.resolve({ done: true, value: undefined });
    const { signal } = this.#fields;
    if (signal?.aborted) receiver.discard({ error: toAbortError(signal.reason) });
    return receiver.next();
  }

  async return(): Promise<IteratorResult<Response, undefined>> {
    if (!this.#isStarted) this.#fields.onUnsent();
    this.#isStarted = true;
    this.#duplex?.receiver.discard(null);
    this.#cancel?.("CANCELLED", "The caller stopped reading.");
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #start(): void {
    const { method, requests, signal } = this.#fields;
    const { call, stream } = this.#fields.start();
    const cancel = stream.cancel.bind(stream, call);
    const duplex = this.#createDuplex(call, stream);
    this.#cancel = cancel;
    this.#duplex = duplex;
    call.duplex = duplex as Duplex;
    call.cancelOnClose = method.cancelOnClose;
    call.response.then(
      () => duplex.receiver.end(),
      // A caller that aborts may never read again, and unread messages would keep a grown window.
      (error: unknown) =>
        signal?.aborted ? duplex.receiver.discard({ error }) : duplex.receiver.end({ error }),
    );
    duplex.sender.run(requests).then(
      () => {
        if (stream.isPending(call))
          stream.frames.send(createFrame({ frameType: frameTypes.end, callId: call.callId }));
      },
      (cause: unknown) =>
        cancel(
          isRpcError(cause) ? cause.status : "CANCELLED",
          `Failed to send the requests of "${method.name}": ${describeCause(cause)}.`,
          cause,
        ),
    );
  }

  #createDuplex(call: OutboundCall, stream: ClientStream): Duplex<Request, Response> {
    const { method, maxFrameBytes } = this.#fields;
    return new Duplex(
      {
        callId: call.callId,
        uploads: stream.uploads,
        frames: stream.frames,
        admit: (bytes) => {
          if (headerBytes + bytes <= maxFrameBytes) return true;
          const message = `A message of ${bytes} bytes is too large (maxFrameBytes is ${maxFrameBytes}). Split it, or raise the limit on both ends.`;
          throw new RpcError("RESOURCE_EXHAUSTED", message);
        },
        createEncodeError: (reason, cause) =>
          new RpcError("INVALID_ARGUMENT", `A message could not be encoded: ${reason}.`, { cause }),
        onUndecodable: (cause) => {
          const message = `Failed to decode a response of "${method.name}": ${describeCause(cause)}.`;
          stream.cancel(call, "INTERNAL", message);
          return new RpcError("INTERNAL", message, { method: method.name, cause });
        },
      },
      method.request,
      method.response,
    );
  }
}
