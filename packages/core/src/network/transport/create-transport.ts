import { identifyForCluster, readCertificate } from "@octopii/certificates";
import {
  anObject,
  anything,
  aTransportChoice,
  checkArgument,
  checkDependencies,
  describeCause,
} from "@octopii/common";
import type {
  DuplexTransport,
  Identify,
  PeerIdentity,
  RotatingTransport,
  TlsCredentials,
  TlsTransportOptions,
  TransportDependencies,
} from "@octopii/interfaces";
import { configurationError } from "../../types/errors.ts";
import type { TransportName } from "../../types/node-options.ts";
import { DualTransport } from "./dual-transport.ts";
import { quicRefusals } from "./quic-refusals.ts";

/** Options of {@link createTransport}. With `auto`, each applies to the transports that have it. */
export interface CreateTransportOptions extends Omit<TlsTransportOptions, "identify"> {
  /** A custom transport takes the options of `tcp`. Default: `auto`. */
  readonly transport?: TransportName | DuplexTransport;
  /** Accepts or rejects each peer. Default: accepts the cluster that issued `credentials`. */
  readonly identify?: Identify;
  // These repeat the transports' own options, so that the declarations need neither package.
  /** TCP: the largest data frame, from 1 KiB to 1 MiB. Default: 64 KiB. */
  readonly maxFrameBytes?: number;
  /**
   * QUIC: the largest UDP payload to send, from 1,200 to 16,383. Default: null, which uses the
   * link's MTU for a peer in a local subnet on Linux, and 1,200 otherwise.
   */
  readonly udpPayloadBytes?: number | null;
  /** QUIC: returns why a peer may not use QUIC now, or null. Must be synchronous. */
  readonly findRefusal?: (peer: PeerIdentity) => string | null;
  /** QUIC: whether sockets run on worker threads. Default: false, but true on a `quic` node. */
  readonly socketThread?: boolean;
}

/**
 * Creates the transport that nodes use, for a client or another program. No socket is opened until
 * `listen()` or `connect()` is called. It loads only the transport packages that the options need.
 *
 * `auto` is TCP, unless `findRefusal` selects the nodes that may also use QUIC. An incoming TCP
 * connection then may not reach `onConnection` until the dialer opens a stream.
 * @throws RangeError that lists the invalid options.
 * @throws {CoreError} `CONFIGURATION_INVALID` if there is no `identify` and the certificate names
 *   no cluster, or if a package is missing.
 */
export async function createTransport(
  options: CreateTransportOptions,
  dependencies: TransportDependencies = {},
): Promise<RotatingTransport & AsyncDisposable> {
  checkArgument("createTransport()", "options", options, anObject);
  checkDependencies("createTransport()", dependencies, { resolveHost: anything });
  const {
    transport = "auto",
    identify = identifyOwnCluster(options.credentials),
    ...rest
  } = options;
  checkArgument("createTransport()", "options.transport", transport, aTransportChoice);
  const all = { ...rest, identify };
  if (transport === "quic") {
    const { createQuicTransport } = await loadQuic();
    return createQuicTransport(all, dependencies);
  }
  const { createTcpTransport, tcpTransportDefaults } = await loadTcp();
  if (typeof transport !== "string")
    return createTcpTransport(all, { ...dependencies, duplex: transport });
  if (transport === "tcp") return createTcpTransport(all, dependencies);
  // Without `findRefusal` or another option of QUIC, `auto` has no use for that package.
  if (Object.keys(rest).every((name) => name === "credentials" || name in tcpTransportDefaults))
    return createTcpTransport(all, dependencies);
  const { createQuicTransport, loadNativeEngine, quicTransportDefaults } = await loadQuic();
  const quicOptions = omitForeign(all, quicTransportDefaults, tcpTransportDefaults);
  const tcpOptions = omitForeign(all, tcpTransportDefaults, quicTransportDefaults);
  const tcp = createTcpTransport(tcpOptions, dependencies);
  // Also validates the options of QUIC, which nodes and clients may share.
  const quic = createQuicTransport(
    { ...quicOptions, identify: rejectClients(identify) },
    dependencies,
  );
  if (options.findRefusal === undefined) return tcp;
  return new DualTransport({ ...dependencies, quic, tcp, loadEngine: loadNativeEngine });
}

// Bundlers include a package only if its name is a literal. esbuild tolerates a missing one only if
// `.catch()` directly follows the import.
const loadQuic = () =>
  import("@octopii/transport-quic").catch(
    rejectMissing("@octopii/transport-quic", 'set transport to "tcp"'),
  );
const loadTcp = () =>
  import("@octopii/transport-tcp").catch(
    rejectMissing("@octopii/transport-tcp", "pass a full Transport in the dependencies"),
  );

function rejectMissing(name: string, alternative: string): (cause: unknown) => never {
  return (cause) => {
    const problem = `${name} failed to load (${describeCause(cause)}). Install it, or ${alternative}`;
    throw configurationError([problem], cause);
  };
}

function rejectClients(identify: Identify): Identify {
  return (chain) => {
    const result = identify(chain);
    const isClient = result.accepted && result.peer.nodeId === null;
    return isClient ? { accepted: false, reason: quicRefusals.client } : result;
  };
}

/** Removes the options that only the other transport has. Unknown ones stay, to be rejected. */
function omitForeign<Options extends object>(
  options: Options,
  own: object,
  other: object,
): Options {
  const kept = Object.entries(options).filter(([name]) => name in own || !(name in other));
  return Object.fromEntries(kept) as Options;
}

function identifyOwnCluster(credentials: TlsCredentials): Identify {
  checkArgument("createTransport()", "options.credentials", credentials, anObject);
  const { cluster } = readCertificate(credentials.certificate);
  if (cluster === null)
    throw configurationError(['the certificate names no cluster (issue one with "octopii certs")']);
  return identifyForCluster({ cluster });
}
