import { createSimulation, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../src/index.js";
import { bytes, identityOf, members, nodeIn, text } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

const others = members.slice(1);
// The log goes out in many messages, one after the other.
const tuning = { maxAppendBytes: 1_000, maxInflightMessages: 1 };

function join(world: World, id: number, address: string): Node {
  const own = { ...tuning, join: "n1:7000", members: [{ id, address }] };
  return nodeIn(world.process(`n${id}`), id, keyValueStore(), [], own);
}

/**
 * Node 1 was one of three voters and goes on alone. The two others come again at the same time,
 * with empty disks, and have a part of the log.
 */
async function returning(seed: number): Promise<{ world: World; first: Node; returned: Node[] }> {
  const world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  for (const { id } of members) world.process(`n${id}`, identityOf(id));
  const first = nodeIn(world.process("n1"), 1, keyValueStore(), [], {
    ...tuning,
    members: members.slice(0, 1),
  });
  await world.runUntilSettled(first.start());
  for (const { id, address } of others) {
    await world.runUntilSettled(join(world, id, address).start());
    await world.runUntilSettled(first.addVoter(id, address));
  }
  const { put } = keyValueClient(first);
  for (let i = 0; i < 60; i++) await world.runUntilSettled(put(`k${i}`, new Uint8Array(900)));
  for (const { id } of others) {
    await world.runUntilSettled(first.remove(id));
    const process = world.process(`n${id}`);
    process.crash();
    process.disk.restore(new Map());
    process.restart();
    world.network.configureLink("n1", `n${id}`, { minDelayMs: 10 });
  }
  const returned = others.map(({ id, address }) => join(world, id, address));
  await world.runUntilSettled(Promise.all(returned.map((node) => node.start())));
  const votes = (node: Node): boolean =>
    node.membership().filter(({ membership }) => membership === "voter").length === 3;
  await world.runUntil(() => returned.every(votes));
  return { world, first, returned };
}

it.each([
  ["", 311],
  [", restarted in between", 312],
])(
  "two that come again at the same time, with empty disks, never lead by the configuration of old%s",
  async (restarted, seed) => {
    let { world, first, returned } = await returning(seed);
    const cut = world.network.partition(["n1"], ["n2", "n3"]);
    if (restarted !== "") {
      for (const { id } of others) {
        world.process(`n${id}`).crash();
        world.process(`n${id}`).restart();
      }
      returned = others.map(({ id, address }) => join(world, id, address));
      await world.runUntilSettled(Promise.all(returned.map((node) => node.start())));
    }
    let hasLed = false;
    for (let i = 0; i < 500; i++) {
      await world.runFor(10);
      hasLed ||= returned.some((node) => node.isLeader);
    }
    expect(hasLed).toBe(false);
    await world.runUntilSettled(keyValueClient(first).put("k", bytes("v")));
    cut.heal();
    for (const { id, address } of others) await world.runUntilSettled(first.addVoter(id, address));
    world.process("n1").crash();
    await world.runUntil(() => returned.some((node) => node.isLeader));
    expect(text(await world.runUntilSettled(keyValueClient(returned[0] as Node).get("k")))).toBe(
      "v",
    );
  },
);
