// A fake simulator program with canned results. Seed 2 hangs, seed 3 hangs when rerun in a child
// process, and seed 4 fails and then hangs when traced.
import { isMainThread, parentPort } from "node:worker_threads";

/** Blocks the thread indefinitely without using the CPU. */
const hang = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);

const canned = {
  profile: "swarm",
  nodes: 3,
  operations: 1,
  acknowledged: 1,
  faults: {},
  armed: {},
  changes: {},
  reached: {},
};
const createResult = (seed) => ({
  ...canned,
  seed,
  last: { faults: 0, changes: 0, operations: 1 },
  failure: seed === 4 ? { oracle: "commit", message: "commit: lost" } : null,
  events: 1,
  virtualMs: 1,
  hash: "0123456789abcdef",
});

if (isMainThread) {
  const seed = Number(process.argv[process.argv.indexOf("--seed") + 1]);
  if (seed === 3) hang();
  process.stdout.write(JSON.stringify(createResult(seed)));
} else
  parentPort.on("message", ({ seed, trace }) => {
    if (seed === 2 || trace) hang();
    parentPort.postMessage(createResult(seed));
  });
