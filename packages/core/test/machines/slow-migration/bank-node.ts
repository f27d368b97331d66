// A node of the bank in its own process. It prints a line as each migration starts and ends.
import { writeSync } from "node:fs";
import { closeOnSignal, createNode } from "@octopii/core";
import { runContained } from "@octopii/machine-common";
import { defineBank } from "./bank.ts";

const { version, blockMs = 0, fault, ...options } = JSON.parse(process.argv[2] as string);
let startedAt: number | null = null;
// The only voter runs no trial.
let hasTried = options.members.length === 1;

const bank = defineBank(version, () => {
  const isReal = hasTried && node.isLeader;
  hasTried = true;
  startedAt = performance.now();
  writeSync(1, isReal ? "real\n" : "trial\n");
  const waitMs = isReal && fault === "hang" ? Infinity : blockMs;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, waitMs);
  if (isReal && fault === "throw") throw new Error("The real run fails");
});

function runTimed(run: () => unknown, timeoutMs: number): unknown {
  const result = runContained(run, timeoutMs);
  if (startedAt !== null) writeSync(1, `${Math.round(performance.now() - startedAt)}\n`);
  startedAt = null;
  return result;
}

const node = createNode(options, { stateMachine: bank.create(), runContained: runTimed });
closeOnSignal(node);
await node.start();
