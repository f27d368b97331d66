import { cborCodec } from "@octopii/rpc";
import { createRandom } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { DeltaEncoder } from "../../src/machines/typed/delta-encoder.ts";

type Random = ReturnType<typeof createRandom>;

const codec = cborCodec<unknown>({ maxDepth: 512, maxItems: Number.MAX_SAFE_INTEGER });
const borders = [0, 24, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 53];
const letters = ["a", "\0", "\x7f", "\x80", "é", "\u0161", "€", "😀", "\ufffd"];

const createNumber = (random: Random): number =>
  random.pick([1, -1]) * (random.pick(borders) + random.pick([-1, 0, 1, 0.5]));

function createText(random: Random): string {
  const alphabet = random.pick([["x"], letters]);
  const length = random.pick([0, 7, 23, 47, 255]) + random.below(3);
  return Array.from({ length }, () => random.pick(alphabet)).join("");
}

/** Returns a value that the encoder writes itself. */
function createCommon(random: Random, depth = 0): unknown {
  const length = depth < 3 ? random.pick([0, 1, 3, 23, 24]) : 0;
  return random.pick([
    () => Array.from({ length }, () => createCommon(random, depth + 1)),
    () => createNumber(random),
    () => createText(random),
    () => random.pick([Buffer, Uint8Array]).from(Buffer.from(createText(random))),
    () => new Date(random.pick([1, -1]) * random.uint32() * random.pick([1, 999, 1_000])),
    () => random.pick([true, false, null, undefined, -0, NaN, Infinity, -Infinity, 5e-324]),
  ])();
}

const nest = (levels: number): unknown => (levels === 0 ? 1 : [nest(levels - 1)]);

it("writes common values without the codec, and cbor-x decodes the same from both", () => {
  const random = createRandom("common");
  const encode = vi.fn(codec.encode);
  const encoder = new DeltaEncoder({ ...codec, encode });
  const large = [Array(2 ** 16).fill(1), "x".repeat(2 ** 16), "€".repeat(2 ** 15), nest(64)];
  for (const value of [...large, ...Array.from({ length: 3_000 }, () => createCommon(random))])
    expect(codec.decode(encoder.encode(value))).toStrictEqual(codec.decode(codec.encode(value)));
  expect(encode).not.toHaveBeenCalled();
});

it.each<[string, unknown]>([
  ["an unpaired surrogate", "a\ud800"],
  ["a byte order mark", "\ufeffa"],
  ["a bigint", 2n ** 70n],
  ["a Buffer", Buffer.from("a")],
  ["a Uint8Array", Uint8Array.of(1)],
  ["a schema", { version: 1, fields: new Map([["a", new Map()]]) }],
  ["deep nesting", nest(500)],
])("keeps %s between other values", (_, value) => {
  const delta = [1, "before", [value], "after"];
  expect(codec.decode(new DeltaEncoder(codec).encode(delta))).toStrictEqual(delta);
});

it("leaves earlier results and their prefixes alone, also when its buffer is full", () => {
  const encoder = new DeltaEncoder(codec);
  const deltas = Array.from({ length: 40 }, (_, at) => [at % 7 ? at : 1n, "x".repeat(at * 7_000)]);
  const results = deltas.map((delta) => encoder.encode(delta, 5).fill(0xff, 0, 5));
  expect(results.map((bytes) => codec.decode(bytes.subarray(5)))).toStrictEqual(
    deltas.map((delta) => codec.decode(codec.encode(delta))),
  );
});

it("keeps each kind of item that reaches the end of its buffer", () => {
  const encoder = new DeltaEncoder(codec);
  for (let length = 256 * 1024 - 80; length < 256 * 1024; length++)
    for (const last of [
      new Date(1),
      0.5,
      2 ** 20,
      "x".repeat(48),
      "€".repeat(16),
      [null],
      Uint8Array.of(1),
    ]) {
      const delta = ["x".repeat(length), last];
      expect(codec.decode(encoder.encode(delta))).toStrictEqual(delta);
    }
});

it.each([
  [nest(513), "nesting deeper than 512"],
  [new Date(NaN), "an invalid or very distant date"],
  [Symbol("a"), "a symbol"],
])("refuses what a follower could not decode (%#)", (value, message) => {
  expect(() => new DeltaEncoder(codec).encode([value])).toThrow(message);
});
