/** What clients and servers send to each other. Append new calls; do not change recorded ones. */

import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import {
  createNode,
  defineStateMachine,
  keyValueClient,
  keyValueStore,
  verifyBackup,
} from "../../../packages/core/src/index.ts";
import { versionMethod } from "../../../packages/core/src/protocol/methods.ts";
import { createCoordinator } from "../../../packages/extensions/coordination/src/index.ts";
import {
  connect as connectStore,
  createStoreNode,
} from "../../../packages/extensions/store/src/index.ts";
import {
  bidiStream,
  bytesCodec,
  createRpc,
  createServiceClient,
  defineOneWay,
  defineService,
  RpcError,
  registerService,
  unary,
} from "../../../packages/rpc/src/index.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { defineConversation } from "../conversation.ts";
import { decodeText, encodeText, type Format } from "../fixture.ts";
import { defineLedger, richValue } from "../ledger.ts";
import { assertSame, newValues } from "../new-values.ts";
import {
  connect,
  getDependencies,
  getNodeOptions,
  getSystem,
  sleep,
  spawn,
  startNode,
} from "../simulation.ts";
import { cargo, interruptTransfer, openLane, resumeTransfer } from "./partial-file.ts";
import { type calendar, startCalendar, verifyEvents, writeEvents } from "./store-values.ts";

const service = defineService("sample", {
  echo: unary<unknown, unknown>(),
  fail: unary<void, void>(),
  hang: unary<void, void>(),
  double: bidiStream<number, number>(),
});

export const rpcCalls: Format = defineConversation(async (world, tap) => {
  const [server, caller] = [spawn(world, 1), spawn(world, 2)];
  const seen: unknown[] = [];
  const rpc = createRpc({ clock: server.clock, scheduler: server.scheduler });
  rpc.router.onOneWay(
    defineOneWay("note", bytesCodec),
    (payload) => void seen.push(decodeText(payload)),
  );
  registerService(rpc.router, service, {
    echo: (value, { metadata }) => [value, metadata.trace],
    fail() {
      throw new RpcError("NOT_FOUND", "No such user.", { details: { id: 7 } });
    },
    hang: (_, { signal }) =>
      new Promise(() => signal.addEventListener("abort", () => seen.push("cancelled"))),
    async *double(values) {
      for await (const value of values) yield value * 2;
    },
  });
  await server.transport.listen({ address: "n1:7000", onConnection: (one) => rpc.serve(one) });
  const connection = await tap(caller.transport).connect("n1:7000");
  const raw = createRpc({ clock: caller.clock, scheduler: caller.scheduler }).client(connection);
  const client = createServiceClient(raw, service);

  raw.notify(defineOneWay("note", bytesCodec), encodeText("one way"));
  assert.deepEqual(await client.echo(richValue, { metadata: { trace: "t1" } }), [richValue, "t1"]);
  await assert.rejects(client.fail(), {
    status: "NOT_FOUND",
    message: /No such user/,
    details: { id: 7 },
  });
  const doubled: number[] = [];
  for await (const value of client.double([1, 2, 3])) doubled.push(value);
  assert.deepEqual(doubled, [2, 4, 6]);
  const controller = new AbortController();
  world.scheduler().setTimer(100, () => controller.abort());
  await assert.rejects(client.hang(undefined, { signal: controller.signal }));
  await sleep(world, 100);
  assert.deepEqual(seen, ["one way", "cancelled"]);
});

export const laneTransfer: Format = defineConversation(async (world, tap) => {
  const opened = await openLane(world, tap);
  await interruptTransfer(opened);
  await resumeTransfer(opened);
  await assert.rejects(
    opened.lane.sendBytes(await opened.connect(), cargo.subarray(0, 8), {
      name: "unwanted",
      metadata: { owner: "ada" },
    }),
    { code: "OCTOPII_LANE_REJECTED", message: /not for ada/ },
  );
});

export const laneFetch: Format = defineConversation(async (world, tap) => {
  const { sender, lane, connect: dial } = await openLane(world, tap, new Map([["cargo", cargo]]));
  const connection = await dial();
  await lane.fetchFile(connection, "cargo", "/copy");
  assert.deepEqual(sender.disk.readDurable("/copy"), cargo);
  await assert.rejects(lane.fetchFile(connection, "private", "/private"), {
    code: "OCTOPII_LANE_REJECTED",
    message: /not for you/,
  });
});

export const coreClient: Format = defineConversation(async (world, tap) => {
  const start = async (host: SimulatedProcess, size: number) => {
    const dependencies = { ...getDependencies(host), stateMachine: keyValueStore() };
    const node = createNode(getNodeOptions(1, size), dependencies);
    await node.start();
    return node;
  };
  const host = spawn(world, 1);
  await keyValueClient(await start(host, 1)).put("a", encodeText("first"));
  // A node that lists only itself would refuse the learner below, so it restarts listing both.
  await keyValueClient(await start(host.restart(), 2)).get("a");
  const process = spawn(world, null);
  let prefix = "first command ";
  const client = connect(world, (transport) => tap(transport, () => prefix), process);

  // This opens the client's own session, which `propose` did not use at commit 7c2178c4.
  assert.equal(await keyValueClient(client).delete("missing"), false);
  prefix = "";
  const session = await client.openSession();
  assert.equal(await keyValueClient(session).put("b", encodeText("second")), false);
  await session.close();
  const kv = keyValueClient(client);
  assert.deepEqual(await kv.keys(), ["a", "b"]);
  assert.equal(await kv.delete("a"), true);
  assert.equal(await kv.get("a"), null);
  assert.equal(decodeText(await kv.get("b", { consistency: "stale" })), "second");
  await assert.rejects(client.propose(encodeText("garbage")), { code: "OCTOPII_CORE_REJECTED" });
  await client.addLearner(2, "n2:7000");
  await client.revokeCertificate("A0", { skipChecksum: true });
  assert.deepEqual(await client.listRevokedCertificates(), ["A0"]);
  const { id, role, members } = await client.status("n1:7000");
  assert.deepEqual(
    [id, role, members.map(({ address }) => address)],
    [1, "leader", ["n1:7000", "n2:7000"]],
  );
  assert((await client.snapshotAt("n1:7000")) > 0);
  await client.backup("/kv.backup");
  assert.equal((await verifyBackup("/kv.backup", getSystem(process))).stateMachine, "octopii.kv");
});

export const coreFiles: Format = defineConversation(async (world, tap) => {
  await startNode(spawn(world, 1), getNodeOptions(1, 1), { stateMachine: keyValueStore() });
  const { files } = connect(world, tap);

  assert.equal((await files.put("a/1", encodeText("content"))).size, 7);
  await assert.rejects(files.put("a/1", encodeText("other")), { code: "OCTOPII_CORE_FILE_EXISTS" });
  assert.equal((await files.stat("a/1"))?.size, 7);
  assert.equal((await files.list({ prefix: "a/" }))[0]?.name, "a/1");
  assert.equal(await text(await files.open("a/1", { start: 1, end: 2 })), "on");
  assert.equal(await files.delete("a/1"), true);
});

/** Has an upload, and the values of cluster version 3 as an input and as a result. */
export const coreValues: Format = defineConversation(async (world, tap) => {
  const mirror = defineStateMachine({
    name: "mirror",
    state: {},
    commands: { echo: (_, value: typeof newValues) => value },
    queries: {},
  });
  const dependencies = { ...getDependencies(spawn(world, 1)), stateMachine: mirror.create() };
  await createNode(getNodeOptions(1, 1), dependencies).start();
  const client = connect(world, tap);

  assertSame(await mirror.client(client).echo(newValues), newValues);
  // A client of 0.1.0 asks for the version when it sends such a value.
  await client.call(versionMethod, 3);
  // The reference depends on a random key, so no later call may contain it.
  assert.match(await client.files.upload(encodeText("content")), /^octopii-file-[\da-f]{64}$/);
  assert.deepEqual(await client.purgeUploads(), { deletedCount: 0, youngCount: 1 });
});

export const storeClientValues: Format = defineConversation(async (world, tap) => {
  await writeEvents(await startCalendar(spawn(world, 1)));
  const process = spawn(world, null);
  const dependencies = { ...getSystem(process), transport: tap(process.transport) };
  const options = { addresses: ["n1:7000"], name: "calendar" };
  await verifyEvents(connectStore<typeof calendar>(options, dependencies));
});

/** Has polls of the position, and both a changed and an unchanged result. */
export const coreLiveQuery: Format = defineConversation(async (world, tap) => {
  const counter = defineStateMachine({
    name: "counter",
    state: { count: 0 },
    commands: { add: (state) => ++state.count },
    queries: { read: ({ count }) => count },
  });
  const dependencies = { ...getDependencies(spawn(world, 1)), stateMachine: counter.create() };
  const node = createNode(getNodeOptions(1, 1), dependencies);
  await node.start();
  await counter.client(node).add();
  const client = connect(world, tap);

  // A poll follows the stale query, and waits for another result.
  const counts = counter.live(client, "read", undefined, { consistency: "stale" });
  assert.equal((await counts.next()).value, 1);
  const next = counts.next();
  await sleep(world, 25);
  await counter.client(node).add();
  assert.equal((await next).value, 2);
});

export const storeClient: Format = defineConversation(async (world, tap) => {
  const ledger = defineLedger(async () => undefined);
  const node = createStoreNode(ledger, getNodeOptions(1, 1), getDependencies(spawn(world, 1)));
  await node.start();
  await node.commands.add({ name: "ada", amount: 1 });
  const process = spawn(world, null);
  const client = connectStore<typeof ledger>(
    { addresses: ["n1:7000"], name: "ledger" },
    { ...getSystem(process), transport: tap(process.transport) },
  );

  for (let attempt = 0; attempt < 2; attempt++)
    assert.equal(await client.commands.add({ name: "ada", amount: 2 }, { idempotencyKey: "k" }), 3);
  assert.equal(await client.commands.remove("absent"), false);
  await client.commands.fill(richValue);
  assert.deepEqual((await client.queries.values())[0]?.value, richValue);
  assert.equal(await client.queries.total("ada", { consistency: "stale" }), 3);
  await assert.rejects(client.commands.refuse(), { code: "REFUSED", data: { limit: 3 } });
  await assert.rejects(client.commands.remove("ada", { idempotencyKey: "k" }), {
    code: "OCTOPII_STORE_IDEMPOTENCY_KEY_REUSED",
  });
  const { value: change } = await client.watch("totals", { afterRevision: 0 }).next();
  assert.deepEqual([change.key, change.value], ["ada", 1]);

  const coordinator = createCoordinator(client, {
    clock: process.clock,
    scheduler: process.scheduler,
  });
  await coordinator.kv.put("config", "kept");
  assert.equal((await coordinator.kv.get("config"))?.value, "kept");
  const leadership = await coordinator.campaign("primary", "ada");
  assert.equal((await coordinator.getLeader("primary"))?.token, leadership.token);
  await leadership.resign();
  assert.equal(await coordinator.getLeader("primary"), undefined);
});
