import { getErrorMessage } from "@octopii/common";
import type { Identification, Identify, Listener } from "@octopii/interfaces";
import { callIdentify } from "@octopii/transport-common";
import type { Endpoint } from "./endpoint.ts";
import type { MemoryConnection } from "./memory-connection.ts";
import type { MemoryTransportConfig } from "./options.ts";

/** The first message of a connection attempt. */
export interface HandshakeRequest {
  readonly endpoint: Endpoint;
  readonly chain: readonly Uint8Array[];
  readonly config: MemoryTransportConfig;
  /** `tcpSuffix` or the empty string. */
  readonly hostSuffix: string;
  /** The listener that has responded, so that a retransmission creates no second connection. */
  respondedBy: Listener | null;
  /** Runs in the dialer's process. */
  readonly onAccepted: (
    server: MemoryConnection,
    chain: readonly Uint8Array[],
    config: MemoryTransportConfig,
  ) => void;
  /** Runs in the dialer's process if its identity was rejected. */
  readonly onRejected: (reason: string) => void;
}

/** A listener, as the network and the dialer see it. */
export interface HandshakeListener extends Listener, AsyncDisposable {
  readonly endpoint: Endpoint;
  receiveHandshake(request: HandshakeRequest): void;
}

/**
 * Calls `identify`. An exception counts as a rejection, so that a peer cannot crash the process.
 */
export function identifyPeer(identify: Identify, chain: readonly Uint8Array[]): Identification {
  try {
    return callIdentify(identify, chain);
  } catch (error) {
    return {
      accepted: false,
      reason: `Failed to identify the peer: ${getErrorMessage(error)}`,
    };
  }
}
