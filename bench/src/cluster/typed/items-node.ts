/** A node of {@link itemsMachine}. Its argument is its options. */
import { createNode } from "@octopii/core";
import { itemsMachine } from "./items.ts";

const options = JSON.parse(process.argv[2] ?? "");
await createNode(options, { stateMachine: itemsMachine.create() }).start();
// Node.js writes no CPU profile if a signal ends the process.
process.on("SIGTERM", () => process.exit());
