import { identifyForCluster } from "@octopii/certificates";
import type { Identify, TlsCredentials } from "@octopii/interfaces";
import { createIssuer } from "../cluster/create-issuer.ts";

/** The TLS credentials for both ends of every benchmarked connection. */
export interface Identities {
  readonly server: TlsCredentials;
  readonly client: TlsCredentials;
  readonly identify: Identify;
}

export async function createIdentities(): Promise<Identities> {
  const cluster = "bench";
  const { issueNode } = await createIssuer(cluster);
  const [server, client] = await Promise.all([issueNode(1), issueNode(2)]);
  return { server, client, identify: identifyForCluster({ cluster }) };
}
