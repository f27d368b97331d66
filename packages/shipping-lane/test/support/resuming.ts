import type { SimulatedProcess } from "@octopii/testing";
import { expect } from "vitest";
import type { ShippingLaneOptions } from "../../src/index.js";
import { content, errorOf, LaneLab, print, tampered } from "./lane-lab.js";

export const chunkBytes = 1_024;
/** More chunks than may be compared at once, and a short one at the end. */
export const whole: Uint8Array = content(100 * chunkBytes + 500);

export const openLab = (options: ShippingLaneOptions = {}): Promise<LaneLab> =>
  LaneLab.open(1, { chunkBytes, noProgressTimeoutMs: 1_000, ...options });

/** Begins a transfer of which the receiver gets so many chunks, or orders to copy one, and then nothing. */
export async function sendOnly(
  lab: LaneLab,
  chunks: number,
  bytes: Uint8Array = whole,
  name = "x",
) {
  const connection = await lab.connect();
  let passed = 0;
  const pass = (piece: Uint8Array, index: number): Uint8Array => {
    if (passed === chunks) return new Uint8Array(0);
    const isChunkHead = piece.length === 18;
    if (index > 0 && !isChunkHead) passed += 1;
    return piece;
  };
  const cut = tampered(connection, pass, () => true);
  void errorOf(lab.sender.sendBytes(cut, bytes, { name }));
  await lab.world.runFor(300);
  return connection;
}

/** As {@link sendOnly}, and then the connection is lost. */
export async function interrupt(
  lab: LaneLab,
  chunks: number,
  bytes: Uint8Array = whole,
  name = "x",
): Promise<void> {
  (await sendOnly(lab, chunks, bytes, name)).close(1, "cut");
  await lab.world.runFor(100);
}

/** Sends all of it, and sees that it is safe and that no more has travelled than the result says. @returns how many chunks were resumed. */
export async function resume(
  lab: LaneLab,
  bytes: Uint8Array = whole,
  name = "x",
  from: SimulatedProcess = lab.a,
): Promise<number> {
  let travelled = 0;
  const counting = tampered(await lab.connect(from), (piece) => {
    travelled += piece.length;
    return piece;
  });
  const { resumedBytes, checksum } = await lab.wait(
    lab.lane(from).sendBytes(counting, bytes, { name }),
  );
  expect([print(lab.disk.readDurable(`/in/${name}`)), `${bytes.length}:${checksum}`]).toEqual([
    print(bytes),
    print(bytes),
  ]);
  const framing = 100 + 18 * Math.ceil(bytes.length / chunkBytes);
  expect(travelled).toBeLessThan(bytes.length - resumedBytes + framing);
  return resumedBytes / chunkBytes;
}
