import { createSimulation, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../../src/index.js";
import { bytes, createIdentity, createTestNode, members, text } from "../support/cluster.js";

beforeAll(() => prepareWalrus());

const others = members.slice(1);
// Force the leader to send the log in many sequential messages.
const overrides = { tuning: { maxAppendBytes: 1_000, maxInflightMessages: 1 } };

function join(world: World, id: number, address: string): Node {
  const own = { ...overrides, join: "n1:7000", members: [{ id, address }] };
  return createTestNode(world.process(`n${id}`), id, keyValueStore(), [], own);
}

/**
 * Removes and wipes nodes 2 and 3, then adds both again. Returns when they have replayed
 * enough of the log to see the old configuration, in which they were voters.
 */
async function rejoinWipedNodes(
  seed: number,
): Promise<{ world: World; first: Node; rejoined: Node[] }> {
  const world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  for (const { id } of members) world.process(`n${id}`, createIdentity(id));
  const first = createTestNode(world.process("n1"), 1, keyValueStore(), [], {
    ...overrides,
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
  for (const { id, address } of others) await world.runUntilSettled(first.addLearner(id, address));
  const rejoined = others.map(({ id, address }) => join(world, id, address));
  await world.runUntilSettled(Promise.all(rejoined.map((node) => node.start())));
  const votes = (node: Node): boolean =>
    node.membership().filter(({ membership }) => membership === "voter").length === 3;
  await world.runUntil(() => rejoined.every(votes));
  return { world, first, rejoined };
}

it.each([
  ["", 311],
  [", even after a restart", 312],
])(
  "elects no leader among two wiped, rejoining nodes from an old configuration%s",
  async (restarted, seed) => {
    let { world, first, rejoined } = await rejoinWipedNodes(seed);
    const cut = world.network.partition(["n1"], ["n2", "n3"]);
    if (restarted !== "") {
      for (const { id } of others) {
        world.process(`n${id}`).crash();
        world.process(`n${id}`).restart();
      }
      rejoined = others.map(({ id, address }) => join(world, id, address));
      await world.runUntilSettled(Promise.all(rejoined.map((node) => node.start())));
    }
    let hasLed = false;
    for (let i = 0; i < 500; i++) {
      await world.runFor(10);
      hasLed ||= rejoined.some((node) => node.isLeader);
    }
    expect(hasLed).toBe(false);
    await world.runUntilSettled(keyValueClient(first).put("k", bytes("v")));
    cut.heal();
    for (const { id, address } of others) await world.runUntilSettled(first.addVoter(id, address));
    world.process("n1").crash();
    await world.runUntil(() => rejoined.some((node) => node.isLeader));
    expect(text(await world.runUntilSettled(keyValueClient(rejoined[0] as Node).get("k")))).toBe(
      "v",
    );
  },
);
