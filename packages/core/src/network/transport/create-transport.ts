import { identifyForCluster, readCertificate } from "@octopii/certificates";
import {
  anObject,
  anything,
  aTransportChoice,
  checkArgument,
  checkDependencies,
} from "@octopii/common";
import type {
  DuplexTransport,
  Identify,
  RotatingTransport,
  TlsCredentials,
  TransportDependencies,
} from "@octopii/interfaces";
import { systemResolveHost } from "@octopii/system";
import {
  createQuicTransport,
  loadNativeEngine,
  type QuicTransportOptions,
  quicTransportDefaults,
} from "@octopii/transport-quic";
import {
  createTcpTransport,
  type TcpTransportOptions,
  tcpTransportDefaults,
} from "@octopii/transport-tcp";
import { configurationError } from "../../types/errors.js";
import type { TransportName } from "../../types/node-options.js";
import { DualTransport } from "./dual-transport.js";
import { quicRefusals } from "./quic-refusals.js";

/** Options of {@link createTransport}. With `auto`, each applies to the transports that have it. */
export interface CreateTransportOptions
  extends Omit<QuicTransportOptions & TcpTransportOptions, "identify"> {
  /** A custom transport takes the options of `tcp`. Default: `auto`. */
  readonly transport?: TransportName | DuplexTransport;
  /** Accepts or rejects each peer. Default: accepts the cluster that issued `credentials`. */
  readonly identify?: Identify;
}

/**
 * Creates the transport that nodes use, for a client or another program. No socket is opened until
 * `listen()` or `connect()` is called.
 *
 * `auto` is TCP, unless `findRefusal` selects the nodes that may also use QUIC. An incoming TCP
 * connection then may not reach `onConnection` until the dialer opens a stream.
 * @throws RangeError that lists the invalid options.
 * @throws {CoreError} `CONFIGURATION_INVALID` if there is no `identify` and the certificate names
 *   no cluster.
 */
export function createTransport(
  options: CreateTransportOptions,
  dependencies: TransportDependencies = {},
): RotatingTransport {
  checkArgument("createTransport()", "options", options, anObject);
  checkDependencies("createTransport()", dependencies, { resolveHost: anything });
  const {
    transport = "auto",
    identify = identifyOwnCluster(options.credentials),
    ...rest
  } = options;
  checkArgument("createTransport()", "options.transport", transport, aTransportChoice);
  const all = { ...rest, identify };
  if (typeof transport !== "string")
    return createTcpTransport(all, { ...dependencies, duplex: transport });
  if (transport === "quic") return createQuicTransport(all, dependencies);
  if (transport === "tcp") return createTcpTransport(all, dependencies);
  const quicOptions = omitForeign(all, quicTransportDefaults, tcpTransportDefaults);
  const tcpOptions = omitForeign(all, tcpTransportDefaults, quicTransportDefaults);
  // Each package bundles its own default resolver, with its own limit on slow lookups.
  const { clock, scheduler, random, logger, resolveHost = systemResolveHost } = dependencies;
  const shared = { clock, scheduler, random, logger, resolveHost } as TransportDependencies;
  const tcp = createTcpTransport(tcpOptions, shared);
  // Also validates the options of QUIC, which nodes and clients may share.
  const quic = createQuicTransport({ ...quicOptions, identify: rejectClients(identify) }, shared);
  if (options.findRefusal === undefined) return tcp;
  return new DualTransport({ ...dependencies, quic, tcp, loadEngine: loadNativeEngine });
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
