/** The file that an interrupted transfer leaves behind. */
import assert from "node:assert/strict";
import type { Transport } from "../../../packages/interfaces/src/index.ts";
import { createShippingLane } from "../../../packages/shipping-lane/src/index.ts";
import type { SimulatedProcess, World } from "../../../packages/testkit/testing/src/index.ts";
import type { Files, Format } from "../fixture.ts";
import { copyDisk, getSystem, simulate, sleep, spawn } from "../simulation.ts";

export const cargo = Uint8Array.from({ length: 3_000 }, (_, at) => at % 251);

/** Connects a sender to a receiver that saves offers in `/inbox`, except for `unwanted`. */
export async function openLane(
  world: World,
  tap: (transport: Transport) => Transport,
  files?: Files,
) {
  const receiver = spawn(world, 1, files);
  await receiver.fileSystem.makeDirectory("/inbox");
  await receiver.fileSystem.syncDirectory("/");
  const inbound = createShippingLane(getSystem(receiver));
  inbound.onOffer = async (offer) => {
    if (offer.name === "unwanted") return offer.reject(`not for ${offer.metadata.owner}`);
    // The sender reports a failure.
    await offer.saveTo(`/inbox/${offer.name}`).catch(() => undefined);
  };
  inbound.onRequest = (request) =>
    request.name === "cargo" ? request.sendFile("/cargo") : request.reject("not for you");
  const sender = spawn(world, 2, new Map([["cargo", cargo]]));
  const { address } = await receiver.transport.listen({
    address: "n1:7000",
    onConnection: (connection) => inbound.serve(connection),
  });
  const transport = tap(sender.transport);
  const lane = createShippingLane(getSystem(sender), { chunkBytes: 1_024 });
  return { world, sender, receiver, lane, connect: () => transport.connect(address) };
}

type Lane = Awaited<ReturnType<typeof openLane>>;

/** Closes the connection in the middle of the cargo. */
export async function interruptTransfer({ world, lane, connect }: Lane): Promise<void> {
  const connection = await connect();
  world.scheduler().setTimer(1_500, () => connection.close(0, "interrupted"));
  await assert.rejects(lane.sendFile(connection, "/cargo", { maxBytesPerSecond: 1_024 }));
  await sleep(world, 100);
}

/** Partial files are not synced, so they are not in the durable image. */
async function readInbox({ fileSystem }: SimulatedProcess): Promise<Files> {
  const files = new Map<string, Uint8Array>();
  for (const name of await fileSystem.readDirectory("/inbox")) {
    const file = await fileSystem.open(`/inbox/${name}`, { mode: "read" });
    const bytes = new Uint8Array(await file.size());
    await file.read(bytes, 0);
    await file.close();
    files.set(`inbox/${name}`, bytes);
  }
  return files;
}

export async function resumeTransfer({ receiver, lane, connect }: Lane): Promise<void> {
  const { resumedBytes } = await lane.sendFile(await connect(), "/cargo");
  assert(resumedBytes > 0 && resumedBytes < cargo.length, `${resumedBytes} bytes were resumed.`);
  assert.deepEqual(copyDisk(receiver).get("inbox/cargo"), cargo);
}

export const partialFile: Format = {
  record: () =>
    simulate(async (world) => {
      const lane = await openLane(world, (transport) => transport);
      await interruptTransfer(lane);
      return readInbox(lane.receiver);
    }),
  verify: (files) =>
    simulate(async (world) =>
      resumeTransfer(await openLane(world, (transport) => transport, files)),
    ),
};
