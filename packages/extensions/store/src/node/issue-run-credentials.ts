import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";

/** The credentials of one run of a node, and of the processes that attach to it. */
export interface RunCredentials {
  readonly node: TlsCredentials;
  readonly client: TlsCredentials;
}

/** The certificates must outlast the process. The next start replaces them. */
const validity = { cluster: "development", validityDays: 3_650 };

/** Issues credentials that no other run accepts. The authority's key is discarded. */
export async function issueRunCredentials(): Promise<RunCredentials> {
  const authority = await createAuthority(validity);
  const [node, client] = await Promise.all([
    issueNodeCertificate(authority, { ...validity, nodeId: 1, name: "node-1" }),
    issueClientCertificate(authority, { ...validity, name: "local", role: "admin" }),
  ]);
  const authorities = authority.certificate;
  return { node: { ...node, authorities }, client: { ...client, authorities } };
}
