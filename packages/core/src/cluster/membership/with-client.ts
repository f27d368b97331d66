import type { PeerIdentity, Transport } from "@octopii/interfaces";
import { type Client, createClient } from "../../client/client.js";
import type { NodeParts } from "../../context/node-parts.js";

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
