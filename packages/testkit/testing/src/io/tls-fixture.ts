import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type {
  ClientRole,
  NodeId,
  Scheduler,
  TlsCredentials,
  TlsTransportOptions,
  Transport,
} from "@octopii/interfaces";
import {
  type PeerRequest,
  rejectionReason,
  type TransportFactory,
} from "../transport-conformance/options.ts";
import { createRelayedTransport } from "./relayed-transport.ts";

/** A certificate and its private key, as PEM. */
type KeyPair = Omit<TlsCredentials, "authorities">;

/** The functions of `@octopii/certificates` that the suite calls. */
export interface CertificateIssuer {
  createAuthority(options: { cluster: string }): Promise<KeyPair>;
  issueNodeCertificate(
    authority: KeyPair,
    options: { cluster: string; name: string; nodeId: NodeId },
  ): Promise<KeyPair>;
  issueClientCertificate(
    authority: KeyPair,
    options: { cluster: string; name: string; role: ClientRole },
  ): Promise<KeyPair>;
  readCertificate(pem: string): { readonly serialNumber: string };
  identifyForCluster(options: { cluster: string }): TlsTransportOptions["identify"];
}

/** Creates the transport under test. It must apply every option that it receives. */
export type CreateTlsTransport = (options: TlsTransportOptions) => Transport | Promise<Transport>;

const cluster = "conformance";
const foreignCluster = "other";
const listenAddress = "127.0.0.1:0";
const getIdentity = (nodeId: NodeId) => ({ name: `node-${nodeId}`, cluster, nodeId });

/** The suite has to exceed a transport's limits, so low ones keep it fast. */
const limits = { maxIncomingStreams: 500, connectionWindowBytes: 2 * 1024 * 1024 };

/** The suite's options that exceed {@link limits}. */
export const tlsSuiteTotals = { streamTotal: 1_250, connectionBytes: 8_388_608 } as const;

export const realScheduler: Scheduler = {
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  nextTurn: (callback) => void setImmediate(callback),
};

/** Returns a factory of fixtures whose transports listen on loopback TCP ports. */
export function createTlsFactory(
  create: CreateTlsTransport,
  certificates: CertificateIssuer,
): TransportFactory {
  let issuer: ReturnType<typeof createIssuer> | undefined;
  return async ({ idleTimeoutMs }) => {
    issuer ??= createIssuer(certificates);
    const issue = await issuer;
    const identify = certificates.identifyForCluster({ cluster });
    const createPeer = async (request: PeerRequest, options?: Partial<TlsTransportOptions>) => {
      const credentials = await issue(request);
      const { serialNumber } = certificates.readCertificate(credentials.certificate);
      const transport = await create({ ...limits, identify, credentials, ...options });
      return { transport, serialNumber, listenAddress };
    };
    const timeouts = idleTimeoutMs === null ? {} : { idleTimeoutMs };
    const server = await createPeer(getIdentity(1), timeouts);
    const client = await createPeer(getIdentity(2), timeouts);
    const rejectingPeer = await createPeer(getIdentity(3), {
      identify: () => ({ accepted: false, reason: rejectionReason }),
    });
    const relay = idleTimeoutMs === null ? null : createRelayedTransport(server.transport);
    const silent = await listenSilently();
    return {
      server: (relay ?? server).transport,
      client: client.transport,
      serverIdentity: getIdentity(1),
      clientIdentity: getIdentity(2),
      listenAddress,
      unreachableAddress: silent.address,
      rejectingPeer,
      createPeer: (request) => createPeer(request),
      ...(relay && { cut: relay.cut }),
      dispose: async () => {
        silent.close();
        await relay?.dispose();
      },
    };
  };
}

async function createIssuer(certificates: CertificateIssuer) {
  const own = await certificates.createAuthority({ cluster });
  const forged = await certificates.createAuthority({ cluster });
  const foreign = await certificates.createAuthority({ cluster: foreignCluster });
  return async ({ name, nodeId, role, isForged, isForeign }: PeerRequest) => {
    const other = isForged ? forged : foreign;
    const authority = isForged || isForeign ? other : own;
    const subject = { cluster: isForeign ? foreignCluster : cluster, name };
    const issued = await (nodeId === null
      ? certificates.issueClientCertificate(authority, { ...subject, role })
      : certificates.issueNodeCertificate(authority, { ...subject, nodeId }));
    return { ...issued, authorities: own.certificate + other.certificate };
  };
}

/** Starts a server that accepts connections and never responds. */
async function listenSilently(): Promise<{ address: string; close(): void }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    socket.on("error", () => undefined).resume();
    sockets.push(socket);
  });
  server.listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
