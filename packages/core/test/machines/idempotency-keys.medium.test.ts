import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, defineStateMachine, Rejection, restoreBackup } from "../../src/index.ts";
import { captureError } from "../support/promises.ts";

const defineBank = (idempotency = {}, version = 1) =>
  defineStateMachine({
    name: "bank",
    version,
    idempotency,
    migrations:
      version === 1 ? {} : { 2: { from: { paid: 0, isBroken: false }, run: () => undefined } },
    state: { paid: 0, isBroken: false },
    commands: {
      pay(state, { amount, payer }: { amount: number; payer?: string }) {
        if (state.isBroken) throw new Error("Broken.");
        if (amount > state.paid + 100) throw new Rejection(`Too much for ${payer}.`, { data: 7 });
        state.paid += amount;
        return { paid: state.paid, payer };
      },
      setBroken(state, isBroken: boolean) {
        state.isBroken = isBroken;
      },
    },
    queries: { read: ({ paid }) => paid },
  });
const bank = defineBank();
const dayMs = 24 * 3_600_000;
const key = (idempotencyKey: string) => ({ idempotencyKey });
const reused = { code: "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED", outcome: "failed" };
const ada = { amount: 5, payer: "ada@example.com" };
const receipt = { paid: 5, payer: ada.payer };

it("repeats a result and a rejection, but no other error, in testClient()", async () => {
  const client = bank.testClient();
  expect(await client.pay(ada, key("a"))).toEqual(receipt);
  expect(await client.pay({ payer: ada.payer, amount: 5 }, key("a"))).toEqual(receipt);
  await expect(client.pay({ amount: 6 }, key("a"))).rejects.toMatchObject(reused);
  await expect(client.setBroken(true, key("a"))).rejects.toMatchObject(reused);
  await expect(client.pay({ amount: 106 }, key("b"))).rejects.toThrow(Rejection);
  await client.pay({ amount: 5 }, { idempotencyKey: undefined });
  await expect(client.pay({ amount: 106 }, key("b"))).rejects.toMatchObject({ data: 7 });
  await client.setBroken(true);
  await expect(client.pay(ada, key("c"))).rejects.toThrow("Broken.");
  await client.setBroken(false);
  expect(await client.pay(ada, key("c"))).toMatchObject({ paid: 15 });
});

it.each(["", "k".repeat(257), "\ud800", 7, null])("refuses the key %#", async (invalid) => {
  const client = bank.testClient();
  await expect(client.pay(ada, key(invalid as string))).rejects.toThrow("idempotencyKey");
  expect(await client.read()).toBe(0);
});

it("runs a command once across nodes, a snapshot, restarts, a migration and a restore", async () => {
  const cluster = await startCluster(bank.create);
  const { run, nodes } = cluster;
  const calls = [...nodes, ...nodes].map((node) => bank.client(node).pay(ada, key("a")));
  expect(await run(Promise.all(calls))).toEqual(calls.map(() => receipt));
  await run(Promise.all(nodes.map((node) => node.snapshot())));
  const next = defineBank({}, 2);
  for (const { id } of members) await cluster.restart(id, next.create);
  expect(await run(next.client(cluster.node(1)).pay(ada, key("a")))).toEqual(receipt);
  await run(cluster.node(1).backup("/bank.backup"));
  const directory = "/restored";
  const options = { ...cluster.getOptions(1), members: members.slice(0, 1), directory };
  await run(restoreBackup("/bank.backup", options, cluster.getProcess(1)));
  for (const id of [2, 3]) cluster.crash(id);
  const restored = next.client(await cluster.startNode(1, { options, application: next.create }));
  expect(await run(restored.pay(ada, key("a")))).toEqual(receipt);
  expect(await run(restored.read())).toBe(5);
});

it("warns, refuses only new keys at the limit, and frees them when they expire", async () => {
  const small = defineBank({ retentionMs: 20_000, maxBytes: 1_000 });
  const { run, world, leader, follower } = await startCluster(small.create);
  const client = small.client(follower());
  const pay = (name: string) => client.pay({ amount: 1 }, key(name)).catch((error) => error.code);
  const results = await run(Promise.all([..."abcdefga"].map(pay)));
  expect(results.map((one) => one.paid ?? one)).toEqual([1, 2, 3, 4, 5, 6, "OCTOPII_NO_SPACE", 1]);
  expect(await run(client.pay({ amount: 1 }))).toMatchObject({ paid: 7 });
  await world.runFor(19_000);
  expect(leader().status().alarms).toMatchObject([{ type: "keysNearLimit" }]);
  expect(await run(pay("a"))).toMatchObject({ paid: 1 });
  await world.runFor(14_000);
  expect(follower().status().alarms).toEqual([]);
  expect(await run(Promise.all([..."ag"].map(pay)))).toMatchObject([{ paid: 8 }, { paid: 9 }]);
});

it("keeps a key that was stored while one wrong clock held the cluster's time back", async () => {
  const cluster = await startCluster(bank.create);
  const pay = () => cluster.run(bank.client(cluster.node(1)).pay(ada, key("a")));
  cluster.getProcess(2).stepWallClock(-2 * dayMs);
  cluster.crash(3);
  await cluster.powerCycle([1, 2]);
  expect(await pay()).toEqual(receipt);
  await cluster.start(3);
  await cluster.world.runFor(5_000);
  expect(await pay()).toEqual(receipt);
});

it("keeps no key for longer because one clock jumps ahead while a voter is down", async () => {
  const cluster = await startCluster(defineBank({ retentionMs: 5_000 }).create);
  const pay = () => cluster.run(bank.client(cluster.leader()).pay(ada, key("a")));
  await cluster.world.runFor(3_000);
  cluster.crash(cluster.follower().id);
  cluster.leaderProcess().stepWallClock(2 * dayMs);
  await cluster.world.runFor(5_000);
  expect([await pay(), await pay()]).toEqual([receipt, receipt]);
  await cluster.world.runFor(6_000);
  expect(await pay()).toMatchObject({ paid: 10 });
});

it("keeps the keys through a purge, and nothing that their outcomes quote", async () => {
  const { run, world, leader, leaderProcess } = await startCluster(bank.create, { size: 1 });
  const addresses = ["n1:7000"];
  const admin = createClient(
    { addresses },
    getSystem(world.process("admin", { identity: asClient("admin") })),
  );
  const client = bank.client(leader());
  const calls = [
    () => client.pay(ada, key(ada.payer)),
    () => client.pay({ ...ada, amount: 500 }, key("b")),
    () => client.setBroken(false, key("c")),
  ];
  const callAll = () => run(Promise.all(calls.map((call) => captureError(call()))));
  await callAll();
  await run(admin.purgeLogAt("n1:7000"));
  for (const [path, content] of leaderProcess().disk.durableImage())
    expect(Buffer.from(content).includes(ada.payer), path).toBe(false);
  expect(await callAll()).toMatchObject([
    { outcome: "unknown", details: { limit: "result" } },
    { message: expect.stringContaining("no longer kept") },
    null,
  ]);
  expect(await run(client.read())).toBe(5);
});
