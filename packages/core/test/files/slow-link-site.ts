/** Runs one member at an end of a slow link. Node 1 also runs the burst, and reports on it. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { noopLogger as logger } from "@octopii/common";
import { createNode, keyValueClient, keyValueStore, type NodeOptions } from "@octopii/core";

export interface BurstReport {
  readonly failures: string[];
  readonly elections: number;
}

process.on("disconnect", () => process.exit());
const [[options, sizes]] = (await once(process, "message")) as [[NodeOptions, number[]]];
const node = createNode(options, { logger, stateMachine: keyValueStore() });
await node.start();
node.setElectionEnabled(node.id === 1);

if (node.id === 1) {
  while (!node.isLeader) await sleep(20);
  const client = keyValueClient(node);
  const { term } = node.status();
  const failures: string[] = [];
  const recordFailure = (error: unknown): void => void failures.push(String(error));
  let isRunning = true;
  const puts = sizes.map((size, at) => node.files.put(`${at}`, new Uint8Array(size)));
  void Promise.all(puts.map((put) => put.catch(recordFailure))).then(() => (isRunning = false));
  while (isRunning) {
    await client.put("key", new Uint8Array(1)).catch(recordFailure);
    await sleep(200);
  }
  process.send?.({ failures, elections: node.status().term - term } satisfies BurstReport);
}
