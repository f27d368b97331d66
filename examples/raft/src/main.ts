// One member of a replicated sum. Usage: main.ts ID ADDRESS_1 ADDRESS_2 ADDRESS_3
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { identifyForCluster } from "@octopii/certificates";
import type { StateMachine } from "@octopii/raft";
import { startRaftServer } from "@octopii/raft-server";
import { createTcpTransport } from "@octopii/transport-tcp";

const cluster = "sum";
const id = Number(process.argv[2]);
const members = process.argv.slice(3).map((address, at) => ({ id: at + 1, address }));

let sum = 0;
const stateMachine: StateMachine<number> = {
  apply(commands) {
    const results: number[] = [];
    for (const { data } of commands) {
      sum += Number(Buffer.from(data).toString());
      results.push(sum);
    }
    return results;
  },
  async *snapshot() {
    yield Buffer.from(String(sum));
  },
  async restore(chunks) {
    sum = Number(await text(chunks));
  },
};

const credentials = JSON.parse(await readFile(`certificates/${id}.json`, "utf8"));
const transport = createTcpTransport({ credentials, identify: identifyForCluster({ cluster }) });
const { node, close } = await startRaftServer(
  { cluster, id, members, directory: `data/${id}`, snapshotThreshold: 10, trailingEntries: 2 },
  { transport, stateMachine },
);

/** A line with an integer adds it to the sum. Any other line reads the sum. */
async function execute(line: string): Promise<number> {
  const isWrite = /^-?\d{1,9}$/.test(line);
  if (isWrite) return node.propose(Buffer.from(line));
  await node.readIndex(); // Waits until this node has applied every acknowledged write.
  return sum;
}

for await (const line of createInterface(process.stdin)) {
  try {
    const result = await execute(line);
    console.log(String(result));
  } catch (error) {
    console.log(String(error));
  }
}
await close();
