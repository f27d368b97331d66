// A node of the ledger in its own process. Some keys make its command crash or block.
import { closeOnSignal, createNode } from "@octopii/core";
import { defineLedger } from "./ledger.ts";

const crash = () => process.kill(process.pid, "SIGKILL");

const ledger = defineLedger((key) => {
  const [kind, durationMs] = key.split(" ");
  if (kind === "crash") crash();
  if (kind === "crash-in-callback") process.nextTick(crash);
  if (kind === "block")
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(durationMs));
});

const node = createNode(JSON.parse(process.argv[2] as string), { stateMachine: ledger.create() });
closeOnSignal(node);
await node.start();
