import { createRpc, RpcError } from "@octopii/rpc";
import { address, createTransport, dream, greet, wave } from "./methods.js";

const transport = createTransport("server");
const rpc = createRpc();

rpc.router.handle(greet, ({ name }, { peer }) => {
  if (name === "")
    throw new RpcError("INVALID_ARGUMENT", "A name is needed.", { outcome: "failed" });
  // `peer` comes from the caller's certificate, so it cannot be forged.
  return { text: `Hello, ${name}!`, to: peer.name };
});
// Never responds, but stops when the call is cancelled or times out.
rpc.router.handle(
  dream,
  (_, { signal }) =>
    new Promise((_resolve, reject) =>
      signal.addEventListener("abort", () => reject(signal.reason)),
    ),
);
rpc.router.onOneWay(wave, (message, { peer }) => console.log(`${peer.name} waves: ${message}`));

const listener = await transport.listen({
  address,
  onConnection: (connection) => rpc.serve(connection),
});
console.log(`listening on ${listener.address}`);

async function shutDown(): Promise<void> {
  await listener.close(); // accept no new connections
  await rpc.close(); // finish the calls in progress
  await transport.close();
}
process.once("SIGINT", () => void shutDown());
