import { anObject, arrayOf, aUint8Array, checkArgument } from "@octopii/common";
import type { ClientRole, Identification, PeerIdentity } from "@octopii/interfaces";

const prefix = "octopii fake certificate 1\n";
const roles: readonly unknown[] = ["admin", "read-write", "read-only"] satisfies ClientRole[];

/** Encodes `identity` as a fake certificate for the in-memory transport. It is not signed. */
export function encodeFakeCertificate(identity: PeerIdentity): Uint8Array {
  checkArgument("encodeFakeCertificate()", "identity", identity, anObject);
  const { name, cluster, nodeId, role, serialNumber } = identity;
  return new TextEncoder().encode(
    prefix + JSON.stringify({ name, cluster, nodeId, role, serialNumber }),
  );
}

function reject(reason: string): Identification {
  return { accepted: false, reason };
}

/** An `Identify` function that accepts the identity in any well-formed fake certificate. */
export function identifyFakeCertificate(chain: readonly Uint8Array[]): Identification {
  checkArgument("identifyFakeCertificate()", "chain", chain, arrayOf(aUint8Array));
  const leaf = chain[0];
  if (leaf === undefined) return reject("The peer presented no certificate.");
  const text = new TextDecoder().decode(leaf);
  if (!text.startsWith(prefix))
    return reject("The peer's certificate is not a version 1 fake certificate.");
  try {
    const value: unknown = JSON.parse(text.slice(prefix.length));
    if (isIdentity(value))
      return {
        accepted: true,
        peer: {
          name: value.name,
          cluster: value.cluster,
          nodeId: value.nodeId,
          ...(value.role && { role: value.role }),
          ...(value.serialNumber && { serialNumber: value.serialNumber }),
        },
      };
  } catch {
    // Invalid JSON is rejected below, like an invalid identity.
  }
  return reject("The peer's fake certificate contains no valid identity.");
}

function isIdentity(value: unknown): value is PeerIdentity {
  if (typeof value !== "object" || value === null) return false;
  const { name, cluster, nodeId, role, serialNumber } = value as Record<string, unknown>;
  return (
    typeof name === "string" &&
    (serialNumber === undefined || typeof serialNumber === "string") &&
    (role === undefined || (nodeId === null && roles.includes(role))) &&
    (cluster === null || typeof cluster === "string") &&
    (nodeId === null || (Number.isSafeInteger(nodeId) && (nodeId as number) > 0))
  );
}
