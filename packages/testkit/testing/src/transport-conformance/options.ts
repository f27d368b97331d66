import { aNumber, systemRules } from "@octopii/common";
import type {
  ClientRole,
  NodeId,
  OptionTable,
  PeerIdentity,
  Scheduler,
  Transport,
} from "@octopii/interfaces";

/**
 * The reason that the `identify` function of {@link TransportFixture.rejectingPeer} must return.
 */
export const rejectionReason: string = "this peer rejects all identities";

/** A node or a client of the server's cluster, for {@link TransportFixture.createPeer}. */
export type PeerRequest = {
  readonly name: string;
  /** Its certificate must come from an authority that `server` and `client` do not trust. */
  readonly isForged?: boolean;
  /**
   * Its certificate must name another cluster, whose authority every created peer trusts. Its
   * transport must still accept the server's cluster.
   */
  readonly isForeign?: boolean;
} & (
  | { readonly nodeId: NodeId; readonly role?: never }
  | { readonly nodeId: null; readonly role: ClientRole }
);

/** The transports of one case. `server` and `client` must trust each other. */
export interface TransportFixture {
  readonly server: Transport;
  readonly client: Transport;
  /** An address with port 0 for `server` to listen on. `client` connects to the bound address. */
  readonly listenAddress: string;
  /** A well-formed address that never responds. */
  readonly unreachableAddress: string;
  /**
   * A third transport whose `identify` rejects every peer with {@link rejectionReason}, and an
   * address with port 0 for it to listen on.
   */
  readonly rejectingPeer: { readonly transport: Transport; readonly listenAddress: string };
  /**
   * Issues a new certificate, and returns a transport that presents it and trusts `server` and
   * `client`, the certificate's serial number, and an address with port 0. The suite closes it.
   */
  readonly createPeer: (
    request: PeerRequest,
  ) => Promise<{ transport: Transport; serialNumber: string; listenAddress: string }>;
  /** The identity that `client` should see. */
  readonly serverIdentity: PeerIdentity;
  /** The identity that `server` should see. */
  readonly clientIdentity: PeerIdentity;
  /**
   * Silently and permanently drops all traffic between `server` and `client`. Required only if
   * {@link TransportRequirements.idleTimeoutMs} is set.
   */
  readonly cut?: () => void;
  /** Releases the fixture's resources. Called after the transports have been closed. */
  readonly dispose?: () => Promise<void>;
}

/** The special requirements of one case. */
export interface TransportRequirements {
  /**
   * If set, the transports must use this idle timeout and the fixture must provide `cut`. If null,
   * they use their default.
   */
  readonly idleTimeoutMs: number | null;
}

/** Creates the transports of one case. */
export type TransportFactory = (needs: TransportRequirements) => Promise<TransportFixture>;

/** Options of {@link testTransport}. */
export interface TransportSuiteOptions {
  /** The scheduler that the transports run on: real or simulated. */
  readonly scheduler: Scheduler;
  /** The timeout for expected events. Only a failing case waits this long. Default: 10,000 ms. */
  readonly waitMs?: number;
  /** How long to wait when checking that an event does not occur. Default: 50 ms. */
  readonly quietMs?: number;
  /** The `timeoutMs` for connecting to an unreachable address. Default: 300 ms. */
  readonly connectTimeoutMs?: number;
  /** The size of large transfers. Default: 8 MiB. */
  readonly largeBytes?: number;
  /** The number of concurrent streams to test. Default: 1,200. */
  readonly streamCount?: number;
  /**
   * The total number of streams of each kind (unidirectional and bidirectional) to open on one
   * connection. It must exceed the transport's stream limit, or the suite cannot detect credit that
   * is never replenished. If that is too slow, lower the transport's limit. Default: 5,000.
   */
  readonly streamTotal?: number;
  /**
   * The total number of bytes to send on one connection. For the same reason, it must exceed the
   * connection's flow control window. Default: 80 MiB.
   */
  readonly connectionBytes?: number;
}

/** {@link TransportSuiteOptions} with all defaults applied. */
export type TransportSuiteConfig = Required<TransportSuiteOptions>;

export const suiteTable: OptionTable<TransportSuiteConfig> = {
  scheduler: [undefined, systemRules.scheduler],
  waitMs: [10_000, aNumber],
  quietMs: [50, aNumber],
  connectTimeoutMs: [300, aNumber],
  largeBytes: [8 * 1024 * 1024, aNumber],
  streamCount: [1_200, aNumber],
  streamTotal: [5_000, aNumber],
  connectionBytes: [80 * 1024 * 1024, aNumber],
};

/** `write()` must return false before a stream has this many unread bytes. */
export const maxBufferedBytes: number = 16 * 1024 * 1024;
