import { runInNewContext } from "node:vm";
import { Encoder } from "cbor-x/encode";
import { expect, it } from "vitest";
import { cborCodec } from "../src/index.ts";

const codec = cborCodec();
const value = { price: 1.5, count: 100_000 };

/** Lets a timeout terminate `work` in its first call of a built-in method. */
function terminateIn(prototype: object, method: string, work: () => unknown): void {
  const original = Reflect.get(prototype, method);
  const hang = (): never => {
    Reflect.set(prototype, method, original);
    for (;;);
  };
  const run = (): void => {
    Reflect.set(prototype, method, hang);
    work();
  };
  try {
    expect(() => runInNewContext("run()", { run }, { timeout: 200 })).toThrow("timed out");
  } finally {
    Reflect.set(prototype, method, original);
  }
}

it("encodes correctly after a termination while its buffer grew", () => {
  // All encoders of a process share one buffer, which another test file may have enlarged already.
  const encoder = new Encoder() as Encoder & { useBuffer(buffer: Buffer): void };
  encoder.useBuffer(Buffer.alloc(8_192));
  terminateIn(Buffer.prototype, "copy", () => codec.encode("a".repeat(1_000_000)));
  expect(codec.decode(codec.encode(value))).toEqual(value);
});

it("decodes correctly after a termination inside a map", () => {
  const bytes = codec.encode(new Map([[1, 2]]));
  terminateIn(Map.prototype, "set", () => codec.decode(bytes));
  expect(codec.decode(codec.encode(value))).toEqual(value);
});
