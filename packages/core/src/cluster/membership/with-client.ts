import { getErrorMessage } from "@octopii/common";
import type { PeerIdentity, Transport } from "@octopii/interfaces";
import { type Client, createClient } from "../../client/client.ts";
import type { NodeParts } from "../../context/node-parts.ts";
import type { NodeStatus } from "../../types/status.ts";

/** The deadline of one status request, including the dial. */
const statusTimeoutMs = 3_000;

/**
 * Calls `use` with a client of one address, and closes the client afterwards. It borrows the node's
 * transport and does not close it. A dial fails if the peer's certificate is revoked.
 * @param onDialed - Receives the identity in the certificate of each admitted peer.
 */
export async function withClient<Result>(
  { clock, scheduler, logger, dependencies, transport, permissions }: NodeParts,
  address: string,
  use: (client: Client) => Promise<Result>,
  onDialed?: (peer: PeerIdentity) => void,
): Promise<Result> {
  const shared: Transport = {
    async connect(target, options) {
      const connection = await transport.connect(target, options);
      const { peer } = connection;
      if (!permissions.gate.admit(connection))
        throw new Error(
          `The certificate of ${peer.name} at ${target} is revoked. Give the node a new one.`,
        );
      onDialed?.(peer);
      return connection;
    },
    resolve: async (target) => transport.resolve?.(target) ?? [target],
    listen: transport.listen.bind(transport),
    close: () => Promise.resolve(),
  };
  const random = dependencies.random.fork("joining");
  const client = createClient(
    { addresses: [address] },
    { transport: shared, clock, scheduler, random, logger },
  );
  try {
    return await use(client);
  } finally {
    await client.close();
  }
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
