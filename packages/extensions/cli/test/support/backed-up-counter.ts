/**
 * A node in a process of its own, configured by the OCTOPII_* variables. Its argument is "typed" or
 * "store". It adds each number that it receives, and replies with the total and its own metric.
 */

import { continuousBackup } from "@octopii/backup";
import { createNode, defineStateMachine, readEnvironment } from "@octopii/core";
import { createHttpHandler } from "@octopii/http";
import { defineStore, startNode, table } from "@octopii/store";

async function startTyped() {
  const counter = defineStateMachine({
    name: "counter",
    state: { total: 0 },
    commands: { add: (state, amount: number) => (state.total += amount) },
    queries: {},
  });
  const node = createNode(readEnvironment(), { stateMachine: counter.create(), continuousBackup });
  await node.start();
  return { node, add: counter.client(node).add };
}

async function startStore() {
  const counter = defineStore({
    name: "counter",
    tables: { totals: table<number>() },
    commands: {
      add({ db }, amount: number) {
        const total = (db.totals.get("total") ?? 0) + amount;
        db.totals.set("total", total);
        return total;
      },
    },
  });
  const node = await startNode(counter);
  return { node, add: node.commands.add };
}

const { node, add } = await (process.argv[2] === "typed" ? startTyped() : startStore());
const http = createHttpHandler(node);
async function reply(amount: number): Promise<void> {
  const total = await add(amount, { timeoutMs: 60_000 });
  const metrics = await (await http.fetch(new Request("http://localhost/metrics"))).text();
  const [, seconds] = /^octopii_backup_last_success_timestamp_seconds\S* (.*)/m.exec(metrics) ?? [];
  process.send?.({ total, backupSeconds: Number(seconds) });
}
process.on("message", (amount: number) => void reply(amount));
process.on("disconnect", () => process.exit());
process.send?.("started");
