import { createCluster, listForJoin, members } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { bytes, text } from "../support/nodes.ts";

const others = members.slice(1);
// Force the leader to send the log in many sequential messages.
const overrides = { tuning: { maxAppendBytes: 1_000, maxInflightMessages: 1 } };

/**
 * Removes and wipes nodes 2 and 3, then adds both again. Returns when they have replayed
 * enough of the log to see the old configuration, in which they were voters.
 */
async function rejoinWipedNodes(seed: number) {
  const cluster = createCluster(keyValueStore, { seed, size: 1, options: overrides });
  const { world } = cluster;
  await cluster.start(1);
  await cluster.elect();
  const first = await cluster.startNode(1, { options: { members } });
  for (const { id, address } of others) {
    await cluster.startNode(id, {
      options: { join: "n1:7000", members: listForJoin(id, address) },
    });
    await world.runUntilSettled(first.addVoter(id, address));
  }
  const { put } = keyValueClient(first);
  for (let i = 0; i < 60; i++) await world.runUntilSettled(put(`k${i}`, new Uint8Array(900)));
  for (const { id } of others) {
    await world.runUntilSettled(first.remove(id));
    cluster.wipe(id);
    world.network.configureLink("n1", `n${id}`, { minDelayMs: 10 });
  }
  for (const { id, address } of others) await world.runUntilSettled(first.addLearner(id, address));
  await cluster.start(2, 3);
  const votes = (node: Node): boolean =>
    node.membership().filter(({ membership }) => membership === "voter").length === 3;
  await world.runUntil(() => [2, 3].map(cluster.node).every(votes));
  return { ...cluster, first };
}

it.each([
  ["", 311],
  [", even after a restart", 312],
])(
  "elects no leader among two wiped, rejoining nodes from an old configuration%s",
  async (restarted, seed) => {
    const { world, first, start, node: getNode } = await rejoinWipedNodes(seed);
    const cut = world.network.partition(["n1"], ["n2", "n3"]);
    if (restarted !== "") await start(2, 3);
    const rejoined = [2, 3].map(getNode);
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
