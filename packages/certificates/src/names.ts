import type { ClientRole, NodeId } from "@octopii/interfaces";

/**
 * The DNS name in every node certificate, and the TLS server name that transports connect with. A
 * fixed name lets a node be reached at any address; the certificate's URI identifies the node. The
 * `internal` domain never resolves on the Internet.
 */
export const nodeServerName: string = "node.octopii.internal";

/** The identity encoded in a certificate's URI. */
export type CertificateSubject =
  | { readonly kind: "authority"; readonly cluster: string }
  | { readonly kind: "node"; readonly cluster: string; readonly nodeId: NodeId }
  | {
      readonly kind: "client";
      readonly cluster: string;
      readonly name: string;
      readonly role: ClientRole;
    };

const namePattern = "[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?";
const clusterPattern = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";
const wholeName = new RegExp(`^${namePattern}$`);
const wholeCluster = new RegExp(`^${clusterPattern}$`);
const uriPattern = new RegExp(
  `^octopii://(${clusterPattern})/(?:(authority)|node/([1-9][0-9]{0,15})|([a-z-]+)/(${namePattern}))$`,
);

/**
 * The role that each path segment grants. The role precedes the name, so that an issuer's policy
 * can restrict it with a URI prefix.
 */
const rolesBySegment = new Map<string | undefined, ClientRole>([
  ["admin", "admin"],
  ["client", "read-write"],
  ["read-write", "read-write"],
  ["read-only", "read-only"],
]);

/**
 * Returns whether `text` is a valid cluster name: 1 to 63 of `a-z`, `0-9` and `-`, starting and
 * ending with a letter or digit. Must match the rule in `@octopii/core`.
 */
export function isClusterName(text: unknown): text is string {
  return typeof text === "string" && wholeCluster.test(text);
}

/**
 * Returns whether `text` is a valid node or client name: 1 to 63 letters, digits, `.`, `_` and `-`,
 * starting and ending with a letter or digit.
 */
export function isName(text: unknown): text is string {
  return typeof text === "string" && wholeName.test(text);
}

/** Returns whether `value` is the name of a client role. */
export function isClientRole(value: unknown): value is ClientRole {
  return [...rolesBySegment.values()].includes(value as ClientRole);
}

/** The URI of a subject: `octopii://<cluster>/authority`, `…/node/<id>` or `…/<role>/<name>`. */
export function formatSubject(subject: CertificateSubject): string {
  const base = `octopii://${subject.cluster}`;
  switch (subject.kind) {
    case "authority":
      return `${base}/authority`;
    case "node":
      return `${base}/node/${subject.nodeId}`;
    case "client":
      return `${base}/${subject.role === "read-write" ? "client" : subject.role}/${subject.name}`;
  }
}

/** Parses a subject URI. Returns null for any other text. */
export function parseSubject(uri: string): CertificateSubject | null {
  const [, cluster, authority, id, segment, name] = uriPattern.exec(uri) ?? [];
  if (cluster === undefined) return null;
  if (authority !== undefined) return { kind: "authority", cluster };
  const role = rolesBySegment.get(segment);
  if (name !== undefined)
    return role === undefined ? null : { kind: "client", cluster, name, role };
  const nodeId = Number(id);
  return Number.isSafeInteger(nodeId) ? { kind: "node", cluster, nodeId } : null;
}
