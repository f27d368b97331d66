import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isRejection, type Node } from "@octopii/core";
import { startCluster } from "./cluster.ts";
import { createBank, createBankClient } from "./sqlite-bank.ts";

const directory = await mkdtemp(join(tmpdir(), "octopii-bank-"));
const replicas: ReturnType<typeof createBank>[] = [];
const nodes = await startCluster(directory, Number(process.env.BASE_PORT ?? 7100), (id) => {
  const replica = createBank(join(directory, `database-${id}`));
  replicas.push(replica);
  return replica;
});

await createBankClient(nodes[0] as Node).run("open", { name: "Ada" });
for (const [i, amount] of [10, -20, -3].entries()) {
  const node = nodes[i] as Node;
  try {
    await createBankClient(node).run("add", { name: "Ada", amount });
    console.log(`node ${node.id} added ${amount}`);
  } catch (error) {
    // A rejection is a normal result: every replica reaches it, and later commands still apply.
    if (!isRejection(error)) throw error;
    console.log(`node ${node.id} rejected: ${error.message}`);
  }
}
for (const node of nodes) {
  const accounts = await createBankClient(node).read("list");
  console.log(`node ${node.id} holds ${JSON.stringify(accounts)}`);
}

await Promise.all(nodes.map((node) => node.close()));
for (const replica of replicas) replica.close();
await rm(directory, { recursive: true });
