import { createRpc, isRpcError } from "@octopii/rpc";
import { address, createTransport, dream, greet, wave } from "./methods.js";

const transport = createTransport("client");
const client = createRpc().client(await transport.connect(address));

const { text, to } = await client.call(greet, { name: process.argv[2] ?? "Ada" });
console.log(`${text} (said to ${to})`);

// A stuck call does not block the 100 calls that share its stream.
const stuck = client.call(dream, "of the sea", { timeoutMs: 300 });
const many = await Promise.all(
  Array.from({ length: 100 }, (_, i) => client.call(greet, { name: `guest ${i}` })),
);
console.log(`${many.length} responses`);

try {
  await stuck;
} catch (error) {
  // `unknown` means that the handler may have run. `failed` would mean that it did not.
  if (isRpcError(error)) console.log(`${error.status}, outcome ${error.outcome}`);
}
// A one-way message has no response. Requests arrive in order, so a response to a later call proves
// that it arrived.
client.notify(wave, "see you");
await client.call(greet, { name: "" }).catch((error: unknown) => {
  if (isRpcError(error, "OCTOPII_RPC_INVALID_ARGUMENT")) console.log(error.message);
});

await client.close();
await transport.close();
