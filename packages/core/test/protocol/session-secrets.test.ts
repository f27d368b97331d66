import { getSystem, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, defineStateMachine } from "../../src/index.ts";
import { encodePurge } from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { adminIdentity } from "../support/nodes.ts";

const vault = defineStateMachine({
  name: "vault",
  state: [] as string[],
  commands: { put: (items, item: string) => items.push(item), take: (items) => items.pop() },
  queries: {},
});

it("purges a kept result from a follower's files, but only as an admin operation", async () => {
  const { run, world, follower } = await startCluster(vault.create);
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, getSystem(world.process("client", adminIdentity)));
  await run(vault.client(client).put("password"));
  await run(vault.client(client).take());
  const host = `n${follower().id}`;
  const readFiles = () => Buffer.concat([...world.process(host).disk.durableImage().values()]);
  await expect(run(client.call(proposeMethod, encodePurge()))).rejects.toThrow("admin operation");
  expect(readFiles().includes("password")).toBe(true);
  await run(client.purgeLogAt(`${host}:7000`));
  expect(readFiles().includes("password")).toBe(false);
  expect(await run(vault.client(client).put("next"))).toBe(1);
});

it("gives consecutive sessions unrelated IDs", async () => {
  const { run, leader } = await startCluster(vault.create);
  const [first, second] = await run(Promise.all([leader().openSession(), leader().openSession()]));
  expect(Math.abs(first.id - second.id)).toBeGreaterThan(2 ** 32);
});
