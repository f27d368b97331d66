/** The process that puts load on a typed machine. Its argument is the options of `connect()`. */
import { connect } from "@octopii/core";
import { serveRounds } from "../load.ts";
import { itemsMachine } from "./items.ts";

const items = itemsMachine.client(await connect(JSON.parse(process.argv[2] ?? "")));
let puts = 0;
await serveRounds({
  fill: (keys) => items.fill(keys),
  // Each value is new, because an unchanged one would not be logged.
  put: (key, { length }) => items.put({ key, value: String(puts++).padEnd(length, "x") }),
});
process.exit();
