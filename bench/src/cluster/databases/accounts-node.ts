/** A node of {@link accountsStore}. Its argument is the directory with its files. */
import { startNode } from "@octopii/store";
import { readNodeOptions } from "../node-options.js";
import { accountsStore } from "./accounts.js";

await startNode(accountsStore, readNodeOptions(process.argv[2] ?? ""));
