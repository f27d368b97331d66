/** A node on a worker thread, as in `docs/build/recipes.md`. */
import { parentPort, workerData } from "node:worker_threads";
import { startNode } from "@octopii/store";
import { loadStore } from "../load/load-store.ts";

await startNode(loadStore, workerData);
parentPort?.postMessage("started");
