/** One node of a chaos run. The argument is the path of its configuration. */
import { readFileSync } from "node:fs";
import { createNode, type NodeOptions } from "../../packages/core/src/index.ts";
import { type StartOptions, startNode } from "../../packages/extensions/store/src/index.ts";
import { lmdbEngine } from "../../packages/extensions/store-lmdb/src/index.ts";
import { formatLogLine } from "../../packages/internal/common/src/index.ts";
import { createLineLogger } from "../../packages/internal/system/src/index.ts";
import { defineApplication } from "./application.ts";
import { defineTypedMachine } from "./typed-machine.ts";

export interface NodeConfig {
  readonly options: StartOptions & Partial<NodeOptions>;
  readonly isTyped: boolean;
  readonly usesLmdb: boolean;
  readonly version: number;
  /** The error of the wall clock. The node reads it again on SIGUSR2. */
  readonly clockErrorMs: number;
  /** How long the process blocks in each turn of its event loop. Also read again on SIGUSR2. */
  readonly turnMs?: number;
}

const readConfig = () => JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as NodeConfig;
let config = readConfig();
process.on("SIGUSR2", () => (config = readConfig()));
// Waiting uses no core, so that the nodes do not slow each other.
const neverNotified = new Int32Array(new SharedArrayBuffer(4));
setInterval(() => Atomics.wait(neverNotified, 0, 0, config.turnMs ?? 0), 20).unref();

const dependencies = {
  logger: createLineLogger((line) => process.stderr.write(line), "info", formatLogLine),
  clock: { now: () => performance.now(), wallTime: () => Date.now() + config.clockErrorMs },
  onEvent(event: { readonly type: string }) {
    if (event.type === "stopped") process.exit(1);
  },
};

function startStore() {
  const options = { ...config.options, ...(config.usesLmdb && { engine: lmdbEngine() }) };
  return startNode(defineApplication(config.version), options, dependencies);
}

async function startTypedMachine() {
  const stateMachine = defineTypedMachine(config.version).create();
  const typed = createNode(config.options, { ...dependencies, stateMachine });
  await typed.start();
  return typed;
}

const node = await (config.isTyped ? startTypedMachine() : startStore());
process.once("SIGTERM", () => void node.close().finally(() => process.exit(0)));
