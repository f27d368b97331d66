/** One node of the bank. The argument is its options, as JSON. It replies with its accounts. */
import { createNode } from "@octopii/core";
import { createBank, createBankClient } from "../src/sqlite-bank.ts";

const options = JSON.parse(process.argv[2] as string);
const node = createNode(options, { stateMachine: createBank(`${options.directory}-sqlite`) });
const bank = createBankClient(node);
process.on("message", () => void bank.read("list").then((rows) => process.send?.(rows)));
process.on("disconnect", () => process.exit());
await node.start();
