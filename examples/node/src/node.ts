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
const patience = { timeoutMs: 3_600_000 }; // until a second node is there; a call waits 10 s by default
await kv.put(`greeting of ${id}`, new TextEncoder().encode("hello"), patience); // safe on the disks of two of three
const greeting = await kv.get(`greeting of ${id}`); // linearizable, on any node
console.log(`node ${id} reads: ${new TextDecoder().decode(greeting ?? undefined)}`);
process.once("SIGINT", () => void node.close());
