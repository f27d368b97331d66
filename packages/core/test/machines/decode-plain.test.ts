import { cborCodec } from "@octopii/rpc";
import { createRandom } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { decodePlain } from "../../src/machines/typed/decode-plain.ts";

type Random = ReturnType<typeof createRandom>;

const codec = cborCodec<unknown>({ maxDepth: 512 });
const borders = [0, 24, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 53];

function createText(random: Random): string {
  const alphabet = random.pick([
    ["a", "b"],
    ["1", "\0", "\x7f", "\x80", "é", "€", "😀"],
  ]);
  const length = random.pick([0, 7, 23, 70]) + random.below(3);
  return Array.from({ length }, () => random.pick(alphabet)).join("");
}

/** Returns a value that needs no codec. */
function createPlain(random: Random, depth = 0): unknown {
  const length = depth < 2 ? random.pick([0, 1, 3, depth === 0 ? 24 : 2]) : 0;
  const createChild = (): unknown => createPlain(random, depth + 1);
  return random.pick([
    () => Array.from({ length }, createChild),
    () => Object.fromEntries(Array.from({ length }, () => [createText(random), createChild()])),
    () => random.pick([1, -1]) * (random.pick(borders) + random.pick([-1, 0, 1, 0.5])),
    () => createText(random),
    () => new Date(random.pick([1, -1]) * random.uint32() * random.pick([1, 999, 1_000])),
    () => random.pick([true, false, null, undefined, NaN, Infinity, -Infinity, 5e-324]),
  ])();
}

function expectAsCodec(bytes: Uint8Array): void {
  const [actual, expected] = [() => decodePlain(bytes, codec), () => codec.decode(bytes)].map(
    (decode) => {
      try {
        return { value: decode() };
      } catch (error) {
        return { error: String(error) };
      }
    },
  );
  expect(actual, bytes.toHex()).toEqual(expected);
}

it("decodes plain data without the codec, to the same value", () => {
  const random = createRandom("plain");
  const decode = vi.fn(codec.decode);
  for (let i = 0; i < 2_000; i++) {
    const bytes = codec.encode(createPlain(random));
    expect(decodePlain(bytes, { ...codec, decode })).toStrictEqual(codec.decode(bytes));
  }
  expect(decode).not.toHaveBeenCalled();
});

it("has the codec's result or error for a damaged message", () => {
  const random = createRandom("damaged");
  for (let i = 0; i < 2_000; i++) {
    const bytes = codec.encode([createPlain(random, 1), createPlain(random, 1)]).slice();
    expectAsCodec(bytes.subarray(0, random.below(bytes.length)));
    bytes[random.below(bytes.length)] = random.below(256);
    expectAsCodec(bytes);
  }
});

it.each([
  ["a repeated key", "a2616101616102"],
  ["the key __proto__", `a169${Buffer.from("__proto__").toHex()}a0`],
  ["the key toString", `a168${Buffer.from("toString").toHex()}01`],
  ["an integer key", "a10102"],
  ["a byte order mark", "64efbbbf61"],
  ["a replacement character", "63efbfbd"],
  ["an encoded surrogate", "63eda080"],
  ["the lowest integer of 32 bits", "3affffffff"],
  ["an integer of 64 bits", "1b0000000000000001"],
  ["a date that is no number", "c16161"],
  ["an invalid date", "c1fb7ff8000000000000"],
  ["bytes", "814101"],
  ["trailing bytes", "0101"],
  ["an array that is longer than its message", "9affffffff"],
  ["deep nesting", `${"81".repeat(600)}01`],
])("treats %s as the codec does", (_, hex) => {
  expectAsCodec(Uint8Array.fromHex(hex));
});

it("distinguishes repeated strings with the same hash", () => {
  const texts = ["Aa", "Aa", "BB", "BB", "Aa"];
  expect(decodePlain(codec.encode(texts), codec)).toEqual(texts);
});
