import { anObject, arrayOf, aString, checkArgument, checkOptions, oneOf } from "@octopii/common";
import type { Identification, Identify, PeerIdentity } from "@octopii/interfaces";
import { type CertificateInfo, readCertificate } from "./certificate-info.ts";
import { isClusterName } from "./names.ts";

/** Options of {@link identifyForCluster}. */
export interface IdentifyOptions {
  /** The cluster whose members and clients are accepted. */
  readonly cluster: string;
  /** The kinds of peer to accept. Default: both. Pass `["node"]` to exclude clients. */
  readonly accept?: readonly ("node" | "client")[];
}

/**
 * Creates a transport's `identify` function that accepts the nodes and clients of one cluster.
 *
 * The extended key usage must match the kind of peer: `serverAuth` and `clientAuth` for a node,
 * only `clientAuth` for a client. The returned function never throws: it rejects a certificate that
 * it cannot parse.
 *
 * @throws RangeError if `cluster` is not a valid cluster name.
 */
export function identifyForCluster(options: IdentifyOptions): Identify {
  checkArgument("identifyForCluster()", "options", options, anObject);
  checkOptions("identifyForCluster()", options, {
    cluster: aString,
    accept: arrayOf(oneOf("node", "client")),
  });
  const { cluster, accept = ["node", "client"] } = options;
  if (!isClusterName(cluster))
    throw new RangeError(
      `identifyForCluster: cluster must be a valid cluster name, not '${cluster}'.`,
    );
  return identifyLeaf((info) => verifyPeer(info, cluster, accept));
}

/** Creates an `identify` function that passes the peer's parsed certificate to `verify`. */
function identifyLeaf(verify: (info: CertificateInfo) => Identification): Identify {
  return ([leaf]) => {
    if (leaf === undefined) return reject("the peer presented no certificate");
    let info: CertificateInfo;
    try {
      info = readCertificate(leaf);
    } catch {
      return reject("the peer's certificate cannot be read");
    }
    return verify(info);
  };
}

function reject(reason: string): Identification {
  return { accepted: false, reason };
}

function verifyPeer(
  info: CertificateInfo,
  cluster: string,
  accept: readonly string[],
): Identification {
  // Only a node or a client has a name.
  if (info.name === null) {
    return reject(
      `the certificate of '${info.subject}' names neither a node nor a client of a cluster: it needs exactly one URI octopii://<cluster>/<role>/<name> with the role node, admin, client, read-write or read-only, but has ${info.uris.join(", ") || "none"}`,
    );
  }
  if (info.cluster !== cluster)
    return reject(`'${info.name}' belongs to cluster '${info.cluster}', not '${cluster}'`);
  if (!info.clientUse || info.serverUse !== (info.kind === "node")) {
    return reject(
      `the certificate of '${info.name}' has the wrong extended key usage for a ${info.kind}`,
    );
  }
  if (!accept.includes(info.kind))
    return reject(
      `'${info.name}' is a ${info.kind}, and only a ${accept.join(" or ")} may connect here`,
    );
  const peer: PeerIdentity = {
    name: info.name,
    cluster,
    nodeId: info.nodeId,
    serialNumber: info.serialNumber,
    ...(info.role !== null && { role: info.role }),
  };
  return { accepted: true, peer };
}

/** Options of {@link identifyByName}. */
export interface IdentifyByNameOptions {
  /**
   * The accepted DNS names and URIs. A peer's certificate must contain one of them exactly.
   * Default: any name is accepted.
   */
  readonly names?: readonly string[];
}

/**
 * Creates a transport's `identify` function for certificates that come from your own authority and
 * name no cluster. Its peers have no role, so a node grants them nothing.
 *
 * The peer's name is the first accepted DNS name or URI in its certificate. The common name is
 * ignored (RFC 9525). The returned function never throws: it rejects a certificate that it cannot
 * parse.
 *
 * @throws RangeError if `names` is empty.
 */
export function identifyByName(options: IdentifyByNameOptions = {}): Identify {
  checkOptions("identifyByName()", options, { names: arrayOf(aString) });
  const names = options.names === undefined ? null : new Set(options.names);
  if (names?.size === 0)
    throw new RangeError(
      "identifyByName: names must not be empty. Omit it to accept every certificate.",
    );
  return identifyLeaf((info) => {
    const own = [...info.dnsNames, ...info.uris];
    const name = own.find((one) => names === null || names.has(one));
    const { serialNumber } = info;
    if (name !== undefined)
      return { accepted: true, peer: { name, cluster: null, nodeId: null, serialNumber } };
    const reason =
      own.length === 0
        ? "has no DNS name or URI"
        : `is for ${own.join(", ")}, which is not in the list of accepted names`;
    return reject(`the certificate of '${info.subject}' ${reason}`);
  });
}
