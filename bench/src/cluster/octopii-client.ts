/** The process that puts load on Octopii. Its argument is the options of `connect()` as JSON. */
import { createCoordinator } from "@octopii/coordination";
import { connect } from "@octopii/store";
import type { accountsStore } from "./databases/accounts.ts";
import { serveRounds } from "./load.ts";

const client = connect<typeof accountsStore>(JSON.parse(process.argv[2] ?? ""));
const { kv } = createCoordinator(client);
await serveRounds({
  put: (key, value) => kv.put(key, value),
  get: (key) => kv.get(key),
  transfer: (from, to) => client.commands.transfer({ from, to }),
});
process.exit();
