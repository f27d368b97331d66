import { connect, isRpcError } from "@octopii/rpc";
import { address, greeter } from "./greeter.ts";

const client = await connect(greeter, { addresses: [address], dev: true });
console.log(await client.greet({ name: process.argv[2] ?? "Ada" }));

for await (const value of client.count()) {
  console.log(`count ${value}`);
  if (value === 3) break; // cancels the handler
}

await client.greet({ name: "" }).catch((error: unknown) => {
  // `failed` means that the handler did not run. `unknown` would mean that it may have.
  if (isRpcError(error)) console.log(`${error.message} (outcome ${error.outcome})`);
});
await client.close();
