/** A node of {@link defineWork} that runs no jobs. Its argument is its options. */
import { startNode } from "@octopii/store";
import { defineWork } from "./work.ts";

const options = JSON.parse(process.argv[2] ?? "");
const node = await startNode(defineWork(), { ...options, worker: false });
process.once("SIGTERM", () => void node.close().finally(() => process.exit()));
