import { formatAddress, getErrorMessage, orAborted, parseAddress } from "@octopii/common";
import type { PeerIdentity, ResolvedHost } from "@octopii/interfaces";
import type { Client } from "../../client/client.js";
import type { NodeParts } from "../../context/node-parts.js";
import type { NodeStatus } from "../../types/status.js";
import { withClient } from "./with-client.js";

/** The deadline of one status request, including the dial. */
const statusTimeoutMs = 3_000;

/** One address record of the service name, and the response from that address. */
export interface ProbeResult {
  readonly address: string;
  readonly family: ResolvedHost["family"];
  /** The replica's status, or the reason why there is none. */
  readonly response: NodeStatus | string;
}

/**
 * Requests the status from every address of the service name.
 * @throws the resolver's error.
 */
export async function probeReplicas(
  node: NodeParts,
  name: string,
  signal: AbortSignal,
): Promise<ProbeResult[]> {
  const service = parseAddress(name, { minPort: 1 }) ?? { host: name, port: 0 };
  // A resolver may ignore the signal, and must not delay `close()`.
  const lookup = node.dependencies.resolveHost(service.host, signal);
  const records = await orAborted(lookup, signal);
  return Promise.all(
    records.map(async (record) => {
      const address = formatAddress(record.host, service.port);
      return { address, family: record.family, response: await fetchStatus(node, address, signal) };
    }),
  );
}

/**
 * Dials `address` and returns the status of the node there, or the reason why there is none. The
 * `id` in a returned status is the one in the node's certificate.
 */
export function fetchStatus(
  node: NodeParts,
  address: string,
  signal: AbortSignal,
): Promise<NodeStatus | string> {
  const options = { signal, timeoutMs: statusTimeoutMs };
  const { cluster } = node.config;
  const dialed: PeerIdentity[] = [];
  const fetch = async (client: Client): Promise<NodeStatus | string> => {
    const status = await client.status(address, options);
    // A peer can put any ID in its status, so compare it with the certificate. `cluster` is null
    // only if the transport has no cluster names, so there is nothing to compare.
    const other = dialed.find(
      (peer) => peer.nodeId !== status.id || (peer.cluster ?? cluster) !== cluster,
    );
    if (other === undefined) return status;
    return `${address} claims to be node ${status.id} of cluster ${cluster}, but has the certificate of ${other.name}. Check its DNS record and its certificate.`;
  };
  return withClient(node, address, fetch, (peer) => dialed.push(peer)).catch(getErrorMessage);
}
