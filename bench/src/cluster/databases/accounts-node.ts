/** A node of {@link accountsStore}. Its argument is the directory with its files. */
import { startNode } from "@octopii/store";
import { readNodeOptions } from "../node-options.js";
import { accountsStore } from "./accounts.js";

await startNode(accountsStore, readNodeOptions(process.argv[2] ?? ""));
// Node.js writes no CPU profile if a signal ends the process.
process.on("SIGTERM", () => process.exit());
