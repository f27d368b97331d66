// Stands in for the simulator's program. Its seeds are canned; 2 hangs, 3 hangs in another process, and 4 fails, and hangs when it is asked for a trace.
import { isMainThread, parentPort } from "node:worker_threads";

/** Never gives its thread back, and leaves the processor to others. */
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
const resultOf = (seed) => ({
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
  process.stdout.write(JSON.stringify(resultOf(seed)));
} else
  parentPort.on("message", ({ seed, trace }) => {
    if (seed === 2 || trace) hang();
    parentPort.postMessage(resultOf(seed));
  });
