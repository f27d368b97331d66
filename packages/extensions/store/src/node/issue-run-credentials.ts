import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";

/** The certificates must outlast the process. The next start replaces them. */
const validity = { cluster: "development", validityDays: 3_650 };

/**
 * Issues the credentials for one run of a single node, and those of an administrator that no other
 * run accepts. The authority's key is discarded.
 * @param development - The node keeps this certificate, and also accepts the clients that share it.
 */
export async function issueRunCredentials(
  development: TlsCredentials | undefined,
): Promise<{ readonly node: TlsCredentials; readonly admin: TlsCredentials }> {
  const authority = await createAuthority(validity);
  const [node, admin] = await Promise.all([
    development ?? issueNodeCertificate(authority, { ...validity, nodeId: 1, name: "node-1" }),
    issueClientCertificate(authority, { ...validity, name: "local", role: "admin" }),
  ]);
  const authorities = [authority.certificate, development?.authorities ?? ""].join("\n");
  return { node: { ...node, authorities }, admin: { ...admin, authorities } };
}
