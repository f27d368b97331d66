import {
  createAuthority,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificate,
} from "@octopii/certificates";
import type { TlsTransportOptions, Transport } from "@octopii/interfaces";
import type { Cluster } from "./cluster.ts";

/** `TransportFixture.createPeer` of `testing`, which depends on this package. */
type CreatePeer = (request: {
  readonly role?: "admin" | "read-write" | "read-only" | null | undefined;
  readonly isForged?: boolean;
  readonly isForeign?: boolean;
}) => Promise<{ transport: Transport; serialNumber: string; listenAddress: string }>;

type CreatePeerFactory = (
  create: (options: TlsTransportOptions) => Transport,
  host?: string,
) => CreatePeer;

/**
 * Issues the certificates for the conformance suite's `createPeer` in advance, because a simulation
 * cannot wait for real work.
 * @param forgedCluster - Differs from the cluster's name if simulated TLS verifies no signatures.
 */
export async function preparePeers(
  { name: cluster, authority }: Pick<Cluster, "name" | "authority">,
  forgedCluster: string = cluster,
): Promise<CreatePeerFactory> {
  const forger = await createAuthority({ cluster: forgedCluster });
  const neighbor = await createAuthority({ cluster: "other" });
  const node = { cluster, name: "node-7", nodeId: 7 };
  const client = { cluster, name: "ada" };
  const all = {
    node: await issueNodeCertificate(authority, node),
    forged: await issueNodeCertificate(forger, { ...node, cluster: forgedCluster }),
    foreign: await issueNodeCertificate(neighbor, { ...node, cluster: "other" }),
    admin: await issueClientCertificate(authority, { ...client, role: "admin" }),
    "read-write": await issueClientCertificate(authority, { ...client, role: "read-write" }),
    "read-only": await issueClientCertificate(authority, { ...client, role: "read-only" }),
  };
  const authorities = authority.certificate + forger.certificate + neighbor.certificate;
  const identify = identifyForCluster({ cluster });
  return (create, host = "127.0.0.1") =>
    async ({ role, isForged, isForeign }) => {
      const issued = all[isForged ? "forged" : (role ?? (isForeign ? "foreign" : "node"))];
      return {
        transport: create({ credentials: { ...issued, authorities }, identify }),
        serialNumber: readCertificate(issued.certificate).serialNumber,
        listenAddress: `${host}:0`,
      };
    };
}
