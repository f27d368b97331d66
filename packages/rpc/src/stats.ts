/** Counters and gauges of an endpoint. Counters start when the endpoint is created. */
export interface RpcStats {
  /** Calls started, including those rejected immediately. */
  readonly callsStarted: number;
  readonly callsSucceeded: number;
  /** Calls that got an error response or lost their stream. */
  readonly callsFailed: number;
  /** Calls whose deadline expired locally. */
  readonly callsTimedOut: number;
  /** Calls canceled by their signal. */
  readonly callsCancelled: number;
  /** Calls that failed before being sent, for example because of a limit or a closed connection. */
  readonly callsRejected: number;
  readonly oneWaySent: number;
  /** One-way messages for which `notify()` returned false. */
  readonly oneWayRejected: number;
  /** Responses discarded because their call had already ended. */
  readonly lateResponses: number;
  readonly requestsReceived: number;
  /** Requests rejected without running a handler. */
  readonly requestsRejected: number;
  /** Requests whose deadline expired while their handler was running. */
  readonly requestsTimedOut: number;
  /** Requests canceled by the caller while their handler was running. */
  readonly requestsCancelled: number;
  readonly oneWayReceived: number;
  /** One-way messages dropped because they had no handler or exceeded a limit. */
  readonly oneWayDropped: number;
  /**
   * Call handlers that threw anything but an RpcError or did not return bytes, and one-way handlers
   * that threw.
   */
  readonly handlersFailed: number;
  /** Handler results discarded because the call had already ended. */
  readonly lateResults: number;
  /**
   * Frames skipped because of an unknown type, the wrong direction, or a duplicate or unknown call
   * ID.
   */
  readonly ignoredFrames: number;
  /** Streams reset because the peer violated the protocol. */
  readonly malformedStreams: number;
  readonly framesSent: number;
  readonly framesReceived: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Calls to `Stream.write`. `framesSent / writes` is the average batch size. */
  readonly writes: number;
  /** Gauge: outgoing calls awaiting a response. */
  readonly pendingCalls: number;
  /** Gauge: calls and streams that wait in a channel for a connection, or for room on one. */
  readonly waitingCalls: number;
  /** Gauge: running handlers. */
  readonly runningHandlers: number;
  /** Gauge: bytes in write queues. */
  readonly queuedBytes: number;
  /** Gauge: bytes counted against `maxMemoryBytes`. */
  readonly memoryBytes: number;
  /** Gauge: open streams, incoming and outgoing. */
  readonly openStreams: number;
}

export type RpcCounters = { -readonly [name in keyof RpcStats]: number };

export function createCounters(): RpcCounters {
  return {
    callsStarted: 0,
    callsSucceeded: 0,
    callsFailed: 0,
    callsTimedOut: 0,
    callsCancelled: 0,
    callsRejected: 0,
    oneWaySent: 0,
    oneWayRejected: 0,
    lateResponses: 0,
    requestsReceived: 0,
    requestsRejected: 0,
    requestsTimedOut: 0,
    requestsCancelled: 0,
    oneWayReceived: 0,
    oneWayDropped: 0,
    handlersFailed: 0,
    lateResults: 0,
    ignoredFrames: 0,
    malformedStreams: 0,
    framesSent: 0,
    framesReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    writes: 0,
    pendingCalls: 0,
    waitingCalls: 0,
    runningHandlers: 0,
    queuedBytes: 0,
    memoryBytes: 0,
    openStreams: 0,
  };
}
