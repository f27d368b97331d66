// A fake simulator worker. Every run fails with a message that contains its number of nodes.
import { parentPort } from "node:worker_threads";

parentPort.on("message", ({ plan: { nodes } }) => {
  const failure = { oracle: "vote", message: `vote: among ${nodes}` };
  const counts = {
    nodes,
    operations: 8,
    acknowledged: 7,
    events: 9,
    faults: {},
    changes: {},
    reached: { machines: 3 },
  };
  parentPort.postMessage({ ...counts, failure, last: { faults: 0, changes: 0, operations: 1 } });
});
