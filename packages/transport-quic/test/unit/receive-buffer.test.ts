import { expect, it } from "vitest";
import { ReceiveBuffer } from "../../src/session/receive-buffer.ts";

it("keeps other chunks intact when one is transferred to another thread", () => {
  const buffer = new ReceiveBuffer();
  buffer.room().fill(1);
  const first = buffer.take(4_000);
  const second = buffer.take(4_000);
  try {
    structuredClone(first, { transfer: [first.buffer as ArrayBuffer] });
  } catch {
    // Newer versions of Node.js throw here. Older ones copy the buffer.
  }
  expect(second).toEqual(new Uint8Array(4_000).fill(1));
  buffer.room().fill(2);
  expect(buffer.take(3_000)).toEqual(new Uint8Array(3_000).fill(2));
});
