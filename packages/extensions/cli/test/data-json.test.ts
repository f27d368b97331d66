import { describe, expect, it } from "vitest";
import { parseKey, parseValue, showKey, showValue } from "../src/data/json.ts";

const hostile = "\x1b[2J\x9b\x7f\u202e\u2028\u{e0001}\n\ud800";

describe("values as JSON", () => {
  it.each<[string, unknown]>([
    ["JSON", { a: [1, -1.5, "é", true, null, {}], $ref: { $ref: 1 } }],
    ["undefined", { a: undefined, b: [undefined] }],
    ["numbers", [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 2 ** 60]],
    ["big integers", [0n, 1n - (1n << 8192n)]],
    ["dates", [new Date(1), new Date(-8.64e15), new Date(8.64e15)]],
    ["bytes", [Uint8Array.of(9, 0, 255).subarray(1), Buffer.from("ab"), new Uint8Array()]],
    [
      "typed arrays",
      [Int8Array.of(-1), Float32Array.of(0.1, -0, Number.NaN), BigInt64Array.of(1n)],
    ],
    ["collections", new Map<unknown, unknown>([[new Date(0), new Set([1n, { $set: [] }])]])],
    ["objects that look like tags", [{ $date: "x" }, { $object: { $bigint: 1n } }]],
    ["__proto__", JSON.parse('{"__proto__":{"__proto__":1},"toJSON":2}')],
    ["control characters", { [hostile]: hostile }],
  ])("restores %s", (_, value) => {
    const text = showValue(value);
    expect(text).toMatch(/^[ -~é]+$/);
    expect(parseValue(text)).toStrictEqual(value);
    expect(parseValue(showValue(value, 2))).toStrictEqual(value);
  });

  it.each([
    '{"$date":"2030-02-30"}',
    '{"$date":"2030-01-01T12:00"}',
    '{"$bigint":1}',
    '{"$bytes":"a b"}',
    '{"$map":[[1]]}',
    '{"$Int8Array":[300]}',
    '{"$object":[]}',
  ])("rejects %s", (text) => {
    expect(() => parseValue(text)).toThrow(/not valid JSON: \$\w+ must be/);
  });

  it("rejects a decimal that it would round, but not a double printed with more digits", () => {
    for (const text of [
      "99999999999999.99",
      "1e-400",
      "0.12345678901234569999",
      "1.000000000000000001",
    ])
      expect(() => parseValue(text)).toThrow(/would be stored as/);
    for (const text of [
      "0.10000000000000001",
      "19.989999999999998436",
      "1.50000000000000000",
      "6020415398034553855.8",
    ])
      expect(parseValue(text)).toBe(Number(text));
  });

  it("rejects a number that it would change", () => {
    for (const text of ["9007199254740993", '{"a\\"":[-12345678901234567891]}', "1e999"])
      expect(() => parseValue(text)).toThrow(/would be stored as/);
    const exact = '["9007199254740993",1152921504606846976,0.12345678901234567737,1e+300]';
    expect(parseValue(exact)).toEqual(JSON.parse(exact));
  });
});

describe("keys as text", () => {
  it.each([
    ["ada", "ada"],
    ["42", 42],
    ['"42"', "42"],
    ["007", "007"],
    ["12345678901234567890", "12345678901234567890"],
    ['""', ""],
    ['"[a b"', "[a b"],
    ['"\\u001b"', "\x1b"],
    ['["a",{"$number":"Infinity"}]', ["a", Number.POSITIVE_INFINITY]],
  ])("reads and shows %s", (text, key) => {
    expect(parseKey(text)).toStrictEqual(key);
    expect(showKey(key)).toBe(text);
  });

  it.each(["[a,1]", "[[1]]", "{}"])("rejects %s", (text) => {
    expect(() => parseKey(text)).toThrow(/key/);
  });
});
