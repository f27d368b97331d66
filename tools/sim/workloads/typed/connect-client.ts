import { type Client, createClient } from "../../../../packages/core/src/index.ts";
import { noopLogger } from "../../../../packages/internal/common/src/index.ts";
import type { RunContext } from "../../../../packages/testkit/simulator/src/cluster/fleet.ts";
import { finalMembers } from "../../../../packages/testkit/simulator/src/run/convergence.ts";
import type { SimulatedProcess } from "../../../../packages/testkit/testing/src/index.ts";

export interface RemoteClient {
  readonly client: Client;
  readonly process: SimulatedProcess;
  /** Whether the healed cluster still has one of the members that the client was given. */
  knowsMember(): boolean;
}

/** Creates a client on its own machine, with the addresses of the current members. */
export function connectClient(
  { world, fleet, oracle }: RunContext,
  name: string,
  role: "read-write" | "admin" = "read-write",
): RemoteClient {
  const process = world.process(name, {
    identity: { name, cluster: "simulated", nodeId: null, role },
  });
  const { clock, scheduler, random, transport, fileSystem } = process;
  const addresses = random.shuffle(fleet.members.map(({ address }) => address));
  const client = createClient(
    { addresses, requestTimeoutMs: 1_000, connectTimeoutMs: 500 },
    { clock, scheduler, random, transport, fileSystem, logger: noopLogger },
  );
  const knowsMember = () =>
    finalMembers(fleet, oracle).some(({ address }) => addresses.includes(address));
  return { client, process, knowsMember };
}
