/** A client of the store. It makes calls and downloads a large file on the same connection. */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { identifyByName, loadDevCertificates } from "@octopii/certificates";
import { createRpc, createServiceClient, isRpcError } from "@octopii/rpc";
import { createShippingLane } from "@octopii/shipping-lane";
import { createQuicTransport } from "@octopii/transport-quic";
import { artifacts } from "./artifacts.ts";
import { openStore } from "./store.ts";

const credentials = await loadDevCertificates();
const createTransport = () => createQuicTransport({ credentials, identify: identifyByName() });

for (const directory of ["artifacts", "downloads"]) mkdirSync(directory, { recursive: true });
writeFileSync("artifacts/image.bin", new Uint8Array(16_000_000).fill(1));
writeFileSync("artifacts/notes.txt", "what is new\n");
const store = await openStore(createTransport(), "artifacts");

const transport = createTransport();
const connection = await transport.connect(store.address);
const lane = createShippingLane();
lane.onOffer = async (offer) => {
  await offer.saveTo(`downloads/${offer.name}`, { maxBytes: 100_000_000, replace: true });
};
lane.serve(connection);
const rpc = createRpc();
const client = createServiceClient(rpc.client(connection), artifacts);

for (const { name, bytes } of await client.list())
  console.log(`the store has ${name}, ${bytes} bytes`);

// Calls on the same connection continue during the download.
let isDownloaded = false;
const delivery = client.deliver("image.bin", { timeoutMs: 60_000 }).finally(() => {
  isDownloaded = true;
});
let completedCalls = 0;
while (!isDownloaded) {
  await client.list();
  completedCalls += 1;
}
const checksum = await delivery;
const found = createHash("sha256").update(readFileSync("downloads/image.bin")).digest("hex");
console.log(
  `image.bin ${found === checksum ? "was downloaded and its checksum matches" : "IS CORRUPT"}`,
);
console.log(`${completedCalls > 1 ? "calls" : "NO CALLS"} completed during the download`);

try {
  await client.deliver("../../etc/passwd");
} catch (error) {
  if (!isRpcError(error, "OCTOPII_RPC_NOT_FOUND")) throw error;
  console.log(`the store returned an error: ${error.message}`);
}

await rpc.close();
await lane.close();
await transport.close();
await store.close();
