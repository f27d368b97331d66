import { readFileSync } from "node:fs";
import { createNode, keyValueClient, keyValueStore } from "@octopii/core";

const id = Number(process.argv[2]);
const basePort = Number(process.env.BASE_PORT ?? 7000);
const read = (file: string) => readFileSync(`certificates/${file}`, "utf8");

const node = createNode(
  {
    cluster: "shop",
    id,
    directory: `data/${id}`,
    members: [1, 2, 3].map((member) => ({ id: member, address: `127.0.0.1:${basePort + member}` })),
    credentials: {
      certificate: read(`node-${id}.pem`),
      privateKey: read(`node-${id}.key`),
      authorities: read("authority.pem"),
    },
  },
  { stateMachine: keyValueStore() },
);
await node.start();

const kv = keyValueClient(node);
// Wait until the other nodes have started. The default timeout is 10 s.
const options = { timeoutMs: 3_600_000 };
await kv.put(`greeting of ${id}`, new TextEncoder().encode("hello"), options); // durable on 2 of 3
const greeting = await kv.get(`greeting of ${id}`); // linearizable, on any node
console.log(`node ${id} reads: ${new TextDecoder().decode(greeting ?? undefined)}`);
process.once("SIGINT", () => void node.close());
