// Runs the recipes that need a leader's task on three nodes. `pnpm docs:check` runs the others.
import { once } from "node:events";
import { join } from "node:path";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { createNode, type Node, type StateMachine } from "../../../packages/core/src/index.ts";
import { loadExample } from "./load-example.ts";

type OrderEvent = { id: string; item: string };

const patient = { timeout: 60_000 };

function importRecipe(name: string) {
  const { directory, file } = loadExample("docs/build/recipes.md", `// ${name}`);
  return import(join(directory, file));
}

async function startNodes(create: () => StateMachine): Promise<Node[]> {
  const cluster = await createRealCluster();
  return cluster.start((options) => createNode(options, { stateMachine: create() }));
}

async function startShop(orders: number) {
  const { shop, relayOutbox } = await importRecipe("shop.ts");
  const nodes = await startNodes(shop.create);
  const items = Array.from({ length: orders }, (_, at) => `item ${at}`);
  for (const item of items) await shop.client(nodes[0]).order(item);
  return { shop, relayOutbox, nodes, items };
}

// The backoff of `whileLeader` would take over five minutes for these 19 failures.
it("empties an outbox within a minute although every fourth request fails", async () => {
  const { shop, relayOutbox, nodes, items } = await startShop(60);
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const delivered = new Set<string>();
  let requests = 0;
  for (const node of nodes)
    relayOutbox(node, async ({ item }: OrderEvent) => {
      requests++;
      if (requests % 4 === 0) throw new Error("503");
      delivered.add(item);
    });
  await expect.poll(() => shop.client(nodes[0]).countUnsent(), patient).toBe(0);
  expect([...delivered]).toEqual(items);
});

it("resends an unconfirmed event with the same ID after a failover, and loses none", async () => {
  const { shop, relayOutbox, nodes, items } = await startShop(10);
  const received: OrderEvent[] = [];
  const sender = await new Promise<Node>((resolve) => {
    for (const node of nodes)
      relayOutbox(node, async (event: OrderEvent, signal: AbortSignal) => {
        received.push(event);
        if (received.length !== 5) return;
        resolve(node);
        await once(signal, "abort");
        signal.throwIfAborted();
      });
  });
  await sender.close();
  const { order, countUnsent } = shop.client(nodes.find((node) => node !== sender));
  await expect.poll(() => countUnsent(), patient).toBe(0);
  await order("later");
  await expect.poll(() => countUnsent(), patient).toBe(0);
  expect(received[5]).toEqual(received[4]);
  expect([...new Set(received.map(({ item }) => item))]).toEqual([...items, "later"]);
});

it("fires a timer that a former leader set, but not one that was replaced", async () => {
  const { holds, runTimers } = await importRecipe("holds.ts");
  const nodes = await startNodes(holds.create);
  const leader = await vi.waitUntil(() => nodes.find((node) => node.isLeader), patient);
  const followers = nodes.filter((node) => node !== leader);
  const { hold, isHeld } = holds.client(followers[0]);
  for (const node of followers) runTimers(node);
  await hold({ seat: "A1", forMs: 0 });
  await hold({ seat: "A1", forMs: 3_600_000 });
  await hold({ seat: "A2", forMs: 500 });
  await leader.close();
  await expect.poll(() => isHeld("A2"), patient).toBe(false);
  expect(await isHeld("A1")).toBe(true);
});
