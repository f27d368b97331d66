/** A node of {@link defineWork} that runs no jobs. Its argument is the directory with its files. */
import { startNode } from "@octopii/store";
import { readNodeOptions } from "../cluster/node-options.js";
import { defineWork } from "./work.js";

const options = readNodeOptions(process.argv[2] ?? "");
const node = await startNode(defineWork(), { ...options, worker: false });
process.once("SIGTERM", () => void node.close().finally(() => process.exit()));
