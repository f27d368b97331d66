import {
  createAuthority,
  type IssuedCertificate,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { Identify, IdentityRejection, TlsTransportOptions } from "@octopii/interfaces";
import { selfSigned } from "./self-signed.ts";

/** A cluster's certificate authority and its node certificates. */
export interface Cluster {
  readonly name: string;
  readonly authority: IssuedCertificate;
  /** Returns the certificate of node `id`, issuing it on first use. */
  node(id: number): Promise<IssuedCertificate>;
}

export async function createCluster(name = "reef"): Promise<Cluster> {
  const authority = await createAuthority({ cluster: name });
  const nodes = new Map<number, Promise<IssuedCertificate>>();
  return {
    name,
    authority,
    node: (nodeId) => {
      const issued =
        nodes.get(nodeId) ??
        issueNodeCertificate(authority, { cluster: name, nodeId, name: `node-${nodeId}` });
      nodes.set(nodeId, issued);
      return issued;
    },
  };
}

/** Returns the transport options of node `id`, which trusts its own cluster. */
export async function getNodeOptions(cluster: Cluster, id: number): Promise<TlsTransportOptions> {
  const { certificate, privateKey } = await cluster.node(id);
  return {
    credentials: { certificate, privateKey, authorities: cluster.authority.certificate },
    identify: identifyForCluster({ cluster: cluster.name }),
  };
}

/** Creates a cluster, a valid node certificate, and certificates that the cluster must reject. */
export async function createCertificates() {
  const inDays = (days: number) => ({
    clock: { now: () => 0, wallTime: () => Date.now() + days * 24 * 60 * 60 * 1000 },
  });
  const issue = (issuer: IssuedCertificate, name: string, dependencies = {}, validityDays = 300) =>
    issueNodeCertificate(
      issuer,
      { cluster: name, nodeId: 7, name: "node-7", validityDays },
      dependencies,
    );
  const cluster = await createCluster("reef");
  const old = await createAuthority({ cluster: "reef" }, inDays(-100));
  const lagoon = await createAuthority({ cluster: "lagoon" });
  return {
    cluster,
    good: await cluster.node(1),
    // Trusting all three authorities makes the dates, names and usages the only reasons to reject.
    trusted: [cluster.authority, old, lagoon].map(({ certificate }) => certificate).join(""),
    invalid: {
      otherAuthority: await issue(await createAuthority({ cluster: "reef" }), "reef"),
      selfSigned,
      expired: await issue(old, "reef", inDays(-100), 1),
      notYetValid: await issue(old, "reef", inDays(50), 1),
      otherCluster: await issue(lagoon, "lagoon"),
      client: await issueClientCertificate(cluster.authority, { cluster: "reef", name: "laptop" }),
    },
  };
}

export const acceptAny: Identify = () => ({
  accepted: true,
  peer: { name: "?", cluster: null, nodeId: null },
});

export const getRejection = (error: unknown): IdentityRejection | undefined =>
  (error as { details?: { rejection?: IdentityRejection } }).details?.rejection;
