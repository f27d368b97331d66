import { formatAddress, hasTransportCode, isLoopback, parseAddress } from "@octopii/common";
import type {
  Connection,
  Listener,
  Logger,
  ResolvedHost,
  ResolveHost,
  Transport,
} from "@octopii/interfaces";
import { CoreError } from "../../types/errors.ts";
import type { NodeConfig } from "../../types/node-options.ts";

/** An IP address, or a name that is meant to be local. */
const literalHostPattern = /^[\d.]+$|:|localhost|loopback/i;

/**
 * Listens on the node's address. Debian and others map a machine's own name to a loopback address,
 * which no other machine can reach, so in that case the node listens on all interfaces.
 * @throws {CoreError} `ADDRESS_IN_USE`; or the transport's error.
 */
export async function listen(
  config: NodeConfig,
  { resolveHost, logger }: { readonly resolveHost: ResolveHost; readonly logger: Logger },
  transport: Transport,
  onConnection: (connection: Connection) => void,
): Promise<Listener> {
  async function bind(address: string): Promise<Listener> {
    try {
      return await transport.listen({ address, onConnection });
    } catch (cause) {
      if (!hasTransportCode(cause, "OCTOPII_TRANSPORT_ADDRESS_IN_USE")) throw cause;
      const message = `Address ${address} is already in use. Stop the program that listens there, or give this node another address.`;
      throw new CoreError("OCTOPII_CORE_ADDRESS_IN_USE", message, { cause, details: { address } });
    }
  }
  const { address, listenAddress } = config;
  const listener = await bind(listenAddress);
  const bound = parseAddress(listener.address, { minPort: 1 });
  if (bound === null || !isLoopback(bound.host)) return listener;
  if (listenAddress !== address || literalHostPattern.test(getHost(address))) return listener;
  const others = await resolveOthers(config, resolveHost);
  const remotes = others.filter((hosts) => hosts.some(({ host }) => !isLoopback(host)));
  // The whole cluster runs on this machine.
  if (others.length > 0 && remotes.length === 0) return listener;
  await listener.close();
  const wildcard = formatAddress("::", bound.port);
  logger.warn(
    { address, resolved: bound.host, listenAddress: wildcard },
    "This node's host name resolves to a loopback address, so it listens on all interfaces. Set listenAddress to choose one",
  );
  return bind(wildcard);
}

const getHost = (address: string): string => parseAddress(address, { minPort: 1 })?.host ?? "";

/** Returns the IP addresses of each other member that resolves. Dials report those that do not. */
async function resolveOthers(
  { id, members, seedAddress }: NodeConfig,
  resolveHost: ResolveHost,
): Promise<(readonly ResolvedHost[])[]> {
  const addresses = members.filter((one) => one.id !== id).map((one) => one.address);
  if (seedAddress !== null) addresses.push(seedAddress);
  const results = await Promise.allSettled(addresses.map((one) => resolveHost(getHost(one))));
  return results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}
