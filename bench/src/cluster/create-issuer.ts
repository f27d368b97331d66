import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";

export interface Issuer {
  issueNode(nodeId: number): Promise<TlsCredentials>;
  issueClient(role?: "admin"): Promise<TlsCredentials>;
}

/** Creates the certificate authority of a cluster. */
export async function createIssuer(cluster: string): Promise<Issuer> {
  const authority = await createAuthority({ cluster });
  const authorities = authority.certificate;
  return {
    issueNode: async (nodeId) => ({
      ...(await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` })),
      authorities,
    }),
    issueClient: async (role) => ({
      ...(await issueClientCertificate(authority, {
        cluster,
        name: "client",
        ...(role && { role }),
      })),
      authorities,
    }),
  };
}
