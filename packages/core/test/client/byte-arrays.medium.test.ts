import {
  asClient,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createClient, defineStateMachine } from "../../src/index.ts";

const hashes = defineStateMachine({
  name: "hashes",
  state: { all: [] as Uint8Array[] },
  commands: { add: ({ all }, added: Uint8Array[]) => all.push(...added) },
  queries: { list: ({ all }) => all },
});

it("keeps the class of bytes through a client, a live query, a snapshot and the log", async () => {
  const { world, run, nodes, leader, powerCycle } = await startCluster(hashes.create);
  const host = world.process("client", { identity: asClient() });
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    getSystem(host),
  );
  const inSnapshot = [Buffer.from("pooled"), Uint8Array.of(255)];
  const inLog = [Buffer.alloc(100, 1), new Uint8Array(100)];
  const expected = [...inSnapshot, ...inLog];
  await run(hashes.client(client).add(inSnapshot));
  await world.runFor(200);
  for (const node of nodes) await run(node.snapshot());
  const watchers = [hashes.live(client, "list"), hashes.live(leader(), "list")];
  for (const results of watchers)
    expect((await run(results.next())).value).toStrictEqual(inSnapshot);
  await run(hashes.client(client).add(inLog));
  for (const results of watchers) expect((await run(results.next())).value).toStrictEqual(expected);
  await run(client.close());

  await powerCycle([1, 2, 3]);
  for (const node of nodes) expect(await run(hashes.client(node).list())).toStrictEqual(expected);
});
