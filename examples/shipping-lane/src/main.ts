/** A receiver and a sender in one process. They share only the cluster's certificate authority. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { createShippingLane, isLaneError } from "@octopii/shipping-lane";
import { createTcpTransport } from "@octopii/transport-tcp";

const authority = await createAuthority({ cluster: "harbour" });
const createTransport = async (nodeId: number, name: string) => {
  const own = await issueNodeCertificate(authority, { cluster: "harbour", nodeId, name });
  return createTcpTransport({
    credentials: { ...own, authorities: authority.certificate },
    identify: identifyForCluster({ cluster: "harbour" }),
  });
};

// The receiver. No data is sent until it accepts an offer, and a file appears in the inbox only
// once it is complete, verified and synced.
mkdirSync("inbox", { recursive: true });
const receiver = createShippingLane();
const transport = await createTransport(1, "warehouse");
receiver.onOffer = async (offer) => {
  if (offer.metadata.kind === "note") {
    const { data } = await offer.toMemory({ maxBytes: 1_000 });
    console.log(`warehouse: note from ${offer.peer.name}: ${new TextDecoder().decode(data)}`);
  } else if (offer.name.endsWith(".exe")) offer.reject("no programs, please.");
  else await offer.saveTo(`inbox/${offer.name}`, { maxBytes: 100_000_000, replace: true });
};
const listener = await transport.listen({
  address: "127.0.0.1:0",
  onConnection: (connection) => receiver.serve(connection),
});

// The sender. It sends a file, a buffer, a file that is rejected, and a file that it cancels.
writeFileSync("cargo.bin", new Uint8Array(20_000_000).fill(7));
const sender = createShippingLane();
const ship = await createTransport(2, "ship");
const connection = await ship.connect(listener.address);

let quarter = 1;
const { checksum, bytes, peer } = await sender.sendFile(connection, "cargo.bin", {
  onProgress: ({ transferredBytes }) => {
    // One progress event can cover several quarters.
    for (; transferredBytes >= quarter * 5_000_000; quarter += 1)
      console.log(`ship: ${quarter * 25} % are on the warehouse's disk`);
  },
});
console.log(`ship: ${bytes} bytes are safe at ${peer.name}, SHA-256 ${checksum.slice(0, 16)}…`);
if (!readFileSync("cargo.bin").equals(readFileSync("inbox/cargo.bin")))
  throw new Error("The received file differs from the original.");

await sender.sendBytes(connection, new TextEncoder().encode("mind the eggs"), {
  name: "note",
  metadata: { kind: "note" },
});

try {
  await sender.sendBytes(connection, new Uint8Array(10), { name: "game.exe" });
} catch (error) {
  if (!isLaneError(error, "OCTOPII_LANE_REJECTED")) throw error;
  console.log(`ship: ${error.message}`);
}

const change = new AbortController();
const second = sender.sendFile(connection, "cargo.bin", {
  name: "second.bin",
  signal: change.signal,
  onProgress: () => change.abort("changed our minds"),
});
console.log(`ship: the second transfer was cancelled: ${await second.catch(String)}`);

for (const part of [sender, receiver, ship, transport]) await part.close();
// If the receiver closed before the cancellation arrived, it kept the partial file for resuming.
// Remove it, because it will not be sent again.
await receiver.cleanUp("inbox");
