/** A node of {@link itemsMachine}. Its argument is the directory with its files. */
import { createNode, type NodeOptions } from "@octopii/core";
import { readNodeOptions } from "../node-options.js";
import { itemsMachine } from "./items.js";

const options = readNodeOptions(process.argv[2] ?? "") as NodeOptions;
await createNode(options, { stateMachine: itemsMachine.create() }).start();
// Node.js writes no CPU profile if a signal ends the process.
process.on("SIGTERM", () => process.exit());
