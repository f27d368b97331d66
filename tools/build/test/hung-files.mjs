/**
 * Runs two nodes and a standalone lane from the built packages. Two files hang in a node's lane and
 * two in the standalone one. Sends the parent the outcome of the node's next write.
 */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { setTimeout } from "node:timers/promises";
import * as core from "../../../packages/core/dist/index.js";
import { createShippingLane } from "../../../packages/shipping-lane/dist/index.js";

const { root, second, ...first } = JSON.parse(process.argv[2]);
const nodes = [first, { ...first, ...second }].map((options) =>
  core.createNode(options, { stateMachine: core.keyValueStore() }),
);
await Promise.all(nodes.map((node) => node.start()));
const client = core.keyValueClient(nodes[0]);
await client.put("before", new Uint8Array(1));

const transport = await core.createTransport({ credentials: first.credentials, transport: "tcp" });
const listener = await transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
const connection = await transport.connect(listener.address);
const lane = createShippingLane();

const paths = [1, 2, 3, 4].map((number) => `${root}/${number}.txt`);
for (const path of paths) fs.writeFileSync(path, "text");
execFileSync("mkfifo", [`${root}/pipe`]);
const { open } = fs;
let hungThreads = 0;
// Opening a pipe without a writer holds a thread, like opening a file on an unresponsive mount.
fs.open = (path, ...rest) => {
  if (!paths.includes(path)) return open(path, ...rest);
  hungThreads += 1;
  return open(`${root}/pipe`, "r", rest.at(-1));
};
syncBuiltinESMExports();

void Promise.allSettled(paths.slice(0, 2).map((path) => nodes[0].shippingLane.sendFile(2, path)));
while (hungThreads < 2) await setTimeout(10);
const signal = AbortSignal.timeout(1_000);
await Promise.allSettled(paths.slice(2).map((path) => lane.sendFile(connection, path, { signal })));
const write = await client.put("after", new Uint8Array(1)).then(() => "committed", String);
process.send({ hungThreads, write });
