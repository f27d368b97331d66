/** One node of the bank. The argument is its options, as JSON. It replies with its accounts. */
import { createNode } from "@octopii/core";
import { createBank, createBankClient } from "../src/sqlite-bank.js";

const options = JSON.parse(process.argv[2] as string);
const node = createNode(options, { stateMachine: createBank(`${options.directory}-sqlite`) });
process.on("message", async () => process.send?.(await createBankClient(node).read("list")));
process.on("disconnect", () => process.exit());
await node.start();
