/** A node of {@link accountsStore}. Its argument is its options. */
import { startNode } from "@octopii/store";
import { accountsStore } from "./accounts.ts";

await startNode(accountsStore, JSON.parse(process.argv[2] ?? ""));
// Node.js writes no CPU profile if a signal ends the process.
process.on("SIGTERM", () => process.exit());
