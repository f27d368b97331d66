import { formatAddress, getErrorMessage, orAborted, parseAddress } from "@octopii/common";
import type { PeerIdentity, ResolvedHost } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import type { Client } from "../../client/client.js";
import type { NodeEventEmitter } from "../../monitoring/node-event-emitter.js";
import type { Settings } from "../../options/settings.js";
import type { NodeStatus } from "../../types/status.js";
import type { ClusterCreation } from "./cluster-creation.js";
import { createNodeClient, type JoinParts, type JoinSettings } from "./join-cluster.js";
import type { VoterGuard } from "./voter-guard.js";

/** The deadline of one status request, including the dial. */
const statusTimeoutMs = 3_000;

/** The dependencies of the discovery functions. */
export interface DiscoveryDependencies {
  readonly context: JoinSettings & Settings<"resolveHost">;
  readonly running: JoinParts & {
    readonly bootstrap: RaftMember["bootstrap"];
    readonly creation: ClusterCreation;
    readonly events: NodeEventEmitter;
    readonly voterGuard: VoterGuard;
  };
  readonly signal: AbortSignal;
}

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
  deps: DiscoveryDependencies,
  name: string,
): Promise<ProbeResult[]> {
  const service = parseAddress(name, { minPort: 1 }) ?? { host: name, port: 0 };
  // A resolver may ignore the signal, and must not delay `close()`.
  const lookup = deps.context.dependencies.resolveHost(service.host, deps.signal);
  const records = await orAborted(lookup, deps.signal);
  return Promise.all(
    records.map(async (record) => {
      const address = formatAddress(record.host, service.port);
      return { address, family: record.family, response: await fetchStatus(deps, address) };
    }),
  );
}

/**
 * Dials `address` and returns the status of the node there, or the reason why there is none. The
 * `id` in a returned status is the one in the node's certificate.
 */
export function fetchStatus(
  deps: DiscoveryDependencies,
  address: string,
): Promise<NodeStatus | string> {
  const options = { signal: deps.signal, timeoutMs: statusTimeoutMs };
  const { cluster } = deps.context.config;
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
  return withClient(deps, address, fetch, (peer) => dialed.push(peer)).catch(getErrorMessage);
}

/** Calls `use` with a client of one address, and closes the client afterwards. */
export async function withClient<Result>(
  { context, running }: DiscoveryDependencies,
  address: string,
  use: (client: Client) => Promise<Result>,
  onDialed?: (peer: PeerIdentity) => void,
): Promise<Result> {
  const client = createNodeClient(context, running, address, onDialed);
  try {
    return await use(client);
  } finally {
    await client.close();
  }
}
