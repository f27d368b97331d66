import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isRejection, type Node } from "@octopii/core";
import { startCluster } from "./cluster.js";
import { tickets } from "./tickets.js";

const directory = await mkdtemp(join(tmpdir(), "octopii-tickets-"));
const nodes = await startCluster(directory, Number(process.env.BASE_PORT ?? 7100), tickets.create);
// The first command also waits for the bootstrap and an election. The default timeout is 10 s.
const options = { timeoutMs: 45_000 };

for (const [i, buyer] of ["Ada", "Grace", "Ada", "Barbara", "Linus"].entries()) {
  const node = nodes[i % 3] as Node;
  try {
    const seat = await tickets.client(node).buy(buyer, options);
    console.log(`node ${node.id} sold seat ${seat} to ${buyer}`);
  } catch (error) {
    // A rejection is a normal result: every replica reaches it, and later commands still apply.
    if (!isRejection(error)) throw error;
    console.log(`node ${node.id} rejected: ${error.message}`);
  }
}
for (const node of nodes) {
  const buyers = await tickets.client(node).listBuyers();
  console.log(`node ${node.id} holds ${JSON.stringify(buyers)}`);
}

await Promise.all(nodes.map((node) => node.close()));
await rm(directory, { recursive: true });
