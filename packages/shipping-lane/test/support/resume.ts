import type { SimulatedProcess } from "@octopii/testing";
import { expect } from "vitest";
import type { ShippingLaneOptions } from "../../src/index.ts";
import { captureError, content, fingerprint, LaneHarness, tampered } from "./harness.ts";

export const chunkBytes = 1_024;
/** Has more chunks than `maxOutstandingHaves`, and a short last chunk. */
export const whole: Uint8Array = content(100 * chunkBytes + 500);

export const openHarness = (options: ShippingLaneOptions = {}): Promise<LaneHarness> =>
  LaneHarness.open(1, { chunkBytes, noProgressTimeoutMs: 1_000, ...options });

/** Starts a transfer that stalls after `chunks` chunk or copy frames. */
export async function sendOnly(
  harness: LaneHarness,
  chunks: number,
  bytes: Uint8Array = whole,
  name = "x",
) {
  const connection = await harness.connect();
  let passed = 0;
  let leftInFrame = 0;
  const pass = (piece: Uint8Array, index: number): Uint8Array => {
    if (passed === chunks) return new Uint8Array(0);
    if (leftInFrame === 0) leftInFrame = 4 + Buffer.from(piece).readUInt32LE();
    leftInFrame -= piece.length;
    if (index > 0 && leftInFrame === 0) passed += 1;
    return piece;
  };
  const cut = tampered(connection, pass, () => true);
  void captureError(harness.sender.sendBytes(cut, bytes, { name }));
  await harness.world.runFor(300);
  return connection;
}

/** Like {@link sendOnly}, but then closes the connection. */
export async function interrupt(
  harness: LaneHarness,
  chunks: number,
  bytes: Uint8Array = whole,
  name = "x",
): Promise<void> {
  (await sendOnly(harness, chunks, bytes, name)).close(1, "cut");
  await harness.world.runFor(100);
}

/**
 * Sends `bytes`, then checks that they are durable and that the resumed bytes were not sent.
 * Returns the number of resumed chunks.
 */
export async function resume(
  harness: LaneHarness,
  bytes: Uint8Array = whole,
  name = "x",
  from: SimulatedProcess = harness.a,
): Promise<number> {
  let sentBytes = 0;
  const counting = tampered(await harness.connect(from), (piece) => {
    sentBytes += piece.length;
    return piece;
  });
  const { resumedBytes, checksum } = await harness.wait(
    harness.lane(from).sendBytes(counting, bytes, { name }),
  );
  expect([
    fingerprint(harness.disk.readDurable(`/in/${name}`)),
    `${bytes.length}:${checksum}`,
  ]).toEqual([fingerprint(bytes), fingerprint(bytes)]);
  const framing = 100 + 18 * Math.ceil(bytes.length / chunkBytes);
  expect(sentBytes).toBeLessThan(bytes.length - resumedBytes + framing);
  return resumedBytes / chunkBytes;
}
