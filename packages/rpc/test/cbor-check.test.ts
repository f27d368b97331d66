import { expect, it } from "vitest";
import { cborCodec } from "../src/index.ts";

const roundTrip = (value: unknown, check: (value: unknown) => unknown): unknown =>
  cborCodec({ check }).decode(cborCodec().encode(value));

it("fails to decode if check() returns nothing or a promise", () => {
  expect(() => roundTrip(1, () => undefined)).toThrow("must be the validated value");
  expect(() => roundTrip(1, () => Promise.reject(new Error("no")))).toThrow("must be synchronous");
});

it.each([undefined, null])("lets check() return undefined for %s", (value) => {
  expect(roundTrip(value, () => undefined)).toBeUndefined();
});
