import type { Transport } from "@octopii/interfaces";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore } from "../../src/index.ts";
import { bytes } from "../support/nodes.ts";

const all = members.map(({ address }) => address);
/** The membership does not list records, so they differ from the members' addresses. */
const toRecord = (address: string): string => `ip-${address}`;

/** Starts a cluster and a client of one name. Dials of the name always reach node `first`. */
async function setUp(role: "leader" | "follower", getRecords: (first: string) => string[]) {
  const cluster = await startCluster(keyValueStore);
  const { world } = cluster;
  const { id } = cluster[role]();
  const first = `n${id}:7000`;
  const host = world.process("client");
  const inner = host.createTransport({ idleTimeoutMs: 30_000 });
  const transport: Transport = {
    connect: (address, options) =>
      inner.connect(address === "svc:7000" ? first : address.replace("ip-", ""), options),
    resolve: async () => getRecords(first).map(toRecord),
    listen: (options) => inner.listen(options),
    close: () => inner.close(),
  };
  const { clock, scheduler, random } = host;
  const client = createClient({ addresses: ["svc:7000"] }, { transport, clock, scheduler, random });
  const kv = keyValueClient(await world.runUntilSettled(client.openSession()));
  const others = [1, 2, 3].filter((one) => one !== id).map((one) => `n${one}`);
  const put = () => world.runUntilSettled(kv.put("k", bytes("v")));
  return { cluster, world, name: `n${id}`, others, put };
}

describe("a client of a name with several records", () => {
  it.each(["partitioned", "frozen"])("leaves a member that is %s", async (fault) => {
    const { world, name, others, put } = await setUp("leader", () => all);
    if (fault === "frozen") world.process(name).pause();
    else world.network.partition([name], others);
    const startedAt = world.now();
    await put();
    expect(world.now() - startedAt).toBeLessThan(2_000);
  });

  it.each([
    ["were missing", (first: string) => [first]],
    ["have changed", (first: string) => [first, "gone-1:7000", "gone-2:7000"]],
  ])("finds members whose records %s since its first call", async (_change, getOld) => {
    let isUpdated = false;
    const { world, name, others, put } = await setUp("follower", (first) =>
      isUpdated ? all : getOld(first),
    );
    await world.runFor(5_000);
    isUpdated = true;
    world.network.partition([name], others);
    await world.runFor(2_000);
    await put();
  });

  it("switches to the leader", async () => {
    const { world, name, put } = await setUp("follower", () => all);
    await world.runFor(500);
    world.process(name).pause();
    const startedAt = world.now();
    await put();
    expect(world.now() - startedAt).toBeLessThan(100);
  });
});
