/** A receiver and a sender in one process. They share only the cluster's certificate authority. */
import { mkdirSync, writeFileSync } from "node:fs";
import { Readable } from "node:stream";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { createShippingLane } from "@octopii/shipping-lane";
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
receiver.onOffer = async (offer) => {
  if (offer.name.endsWith(".exe")) offer.reject("no programs, please.");
  else if (offer.name === "log")
    await offer.pipeTo(async (chunks) => {
      for await (const chunk of chunks) process.stdout.write(chunk);
      console.log("warehouse: the log is complete and verified");
    });
  else await offer.saveTo(`inbox/${offer.name}`, { maxBytes: 100_000_000, replace: true });
};
const warehouse = await createTransport(1, "warehouse");
const { address } = await warehouse.listen({
  address: "127.0.0.1:0",
  onConnection: (connection) => receiver.serve(connection),
});

// The sender. It sends a file, a stream of unknown length, and a file that is rejected.
writeFileSync("cargo.bin", new Uint8Array(20_000_000).fill(7));
const sender = createShippingLane({}, { maxBytesPerSecond: 50_000_000 });
const ship = await createTransport(2, "ship");
const connection = await ship.connect(address);

const { checksum, bytes, peer } = await sender.sendFile(connection, "cargo.bin");
console.log(`ship: ${bytes} bytes are safe at ${peer.name}, SHA-256 ${checksum.slice(0, 16)}…`);

const log = Readable.from(["day 1: calm\n", "day 2: storm\n"], { objectMode: false });
await sender.sendStream(connection, log, { name: "log" });

await sender
  .sendFile(connection, "cargo.bin", { name: "game.exe" })
  .catch((error: Error) => console.log(`ship: ${error.message}`));

for (const part of [sender, receiver, ship, warehouse]) await part.close();
