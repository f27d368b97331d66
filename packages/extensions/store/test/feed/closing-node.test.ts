import { asClient, defaultTiming, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connect, defineStore, table } from "../../src/index.ts";

const app = defineStore({
  name: "app",
  tables: { rows: table<number>() },
  commands: { add: ({ db }) => void db.rows.set("a", 1) },
});

it("closes a node without waiting for a client's watch", async () => {
  const { world, run, leader } = await startCluster(app, { options: defaultTiming });
  const host = world.process("client", { identity: asClient() });
  const addresses = [`n${leader().cluster.id}:7000`];
  const client = connect<typeof app>({ addresses }, getSystem(host));
  await run(client.commands.add());
  const change = await run(client.watch("rows", { afterRevision: 0 }).next());
  expect(change.value).toMatchObject({ key: "a" });
  const startedAt = world.now();
  await run(leader().close());
  expect(world.now() - startedAt).toBeLessThan(500);
});
