import type { StoreNode, StoreNodeDependencies } from "@octopii/store";
import type { Backend } from "../module/backend.js";
import type { MessageName } from "./messages.js";

/** One call of a method, through gRPC or the JSON gateway. */
export interface Call {
  /**
   * Aborts when the call is over: the client has gone, the deadline has passed, the server closes,
   * or the node has no leader for a stream with `hasleader`. The server then ignores the method's
   * result. After a unary method has returned, another call may get the same signal.
   */
  readonly signal: AbortSignal;
  /**
   * Counts `bytes` toward the server's `maxBufferedBytes` until the call ends. A negative number
   * releases them. Exceeding the limit may end this call or others.
   */
  hold(bytes: number): void;
}

/** A call of a unary method. */
export interface UnaryCall extends Call {
  /**
   * @param details - Makes a write an operator's action, whose audit record has these arguments.
   * @throws unless the client's role allows `access`.
   */
  authorize(access: Method["access"], details?: object): void;
  /**
   * Encodes a part of a large response in a separate turn of the event loop, so that encoding does
   * not block it for long. The response type must have exactly one list.
   * @param part - An object with only that list, such as `{ kvs }`, which must not be empty. The
   *   response that the method finally returns must then omit the list.
   */
  addPart(part: object): Promise<void>;
}

/** A call of a streaming method. */
export interface StreamCall extends Call {
  /**
   * Queues a response synchronously, so responses keep their order even if the caller does not
   * await. Resolves when the stream has room for more, or the call is over. Never rejects.
   */
  send(response: object): Promise<void>;
}

interface MethodBase {
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  /** The paths of the JSON gateway after `/v3/`, such as `kv/put`. */
  readonly gateway: readonly string[];
  readonly requestType: MessageName;
  /** The server turns the `revision` of a response into its header. */
  readonly responseType: MessageName;
  /** What the client's role must allow. */
  readonly access: "read" | "write";
}

/**
 * One method of the etcd API. The server converts the errors that it throws to gRPC statuses.
 *
 * - `unary` takes one request and returns one response.
 * - `serverStream` takes one request, and sends responses until its promise settles.
 * - `stream` also takes many requests. They end after the client's last one, or when the call is
 *   over. While the method does not read them, the client is under back-pressure.
 */
export type Method = MethodBase &
  (
    | { unary(request: never, call: UnaryCall): Promise<object> }
    | { serverStream(request: never, call: StreamCall): Promise<void> }
    | { stream(requests: AsyncIterable<never>, call: StreamCall): Promise<void> }
  );

/** What the services of one server share. */
export interface ServiceContext {
  readonly node: StoreNode;
  readonly backend: Backend;
  readonly scheduler: NonNullable<StoreNodeDependencies["scheduler"]>;
  /** Aborts when the server closes. */
  readonly signal: AbortSignal;
  /** The time between the progress notifications of an idle watch. */
  readonly progressIntervalMs: number;
}

/** The gRPC status codes. */
export const Code = {
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const;

/** The status of a failed call. */
export class GrpcError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}
