import { parse } from "node:querystring";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { cborCodec, isRpcError, textCodec } from "../src/index.ts";

const codec = cborCodec<unknown>();
const hex = (digits: string) => new Uint8Array(Buffer.from(digits.replaceAll(" ", ""), "hex"));

function getDecodeError(bytes: Uint8Array, options = {}): string {
  try {
    cborCodec(options).decode(bytes);
  } catch (error) {
    if (isRpcError(error, "OCTOPII_RPC_INVALID_ARGUMENT")) return error.message;
    throw error;
  }
  throw new Error("Expected decoding to fail.");
}

function succeeds(action: () => unknown): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}

describe("cborCodec", () => {
  it("round-trips all supported value types", async () => {
    const scalar = fc.oneof(
      fc.string({ unit: "grapheme" }),
      fc.string({ unit: fc.constantFrom("\ufeff", "\ud83d", "\ude00", "x".repeat(70)) }),
      fc.maxSafeInteger(),
      fc.double({ noDefaultInfinity: false }).map((number) => number + 0),
      fc.boolean(),
      fc.constant(null),
      fc.constant(undefined),
      fc.bigInt({ min: -(2n ** 8_000n), max: 2n ** 8_000n }),
      fc.uint8Array(),
      fc.float64Array(),
      fc.int32Array(),
      fc.date({ noInvalidDate: true, min: new Date(-1e15), max: new Date(1e15) }),
    );
    const key = fc.oneof(fc.string(), fc.constantFrom("__proto__", "\ufeffid", "\ud83d"));
    const value = fc.letrec((tie) => ({
      value: fc.oneof(
        { depthSize: "small" },
        scalar,
        tie("array"),
        tie("object"),
        tie("set"),
        tie("map"),
      ),
      array: fc.array(tie("value"), { maxLength: 5 }),
      object: fc.dictionary(key, tie("value"), { maxKeys: 5, noNullPrototype: true }),
      set: fc.array(fc.string(), { maxLength: 5 }).map((items) => new Set(items)),
      map: fc
        .array(fc.tuple(fc.string(), tie("value")), { maxLength: 5 })
        .map((entries) => new Map(entries as [string, unknown][])),
    })).value;
    await fc.assert(
      fc.property(value, (original) => {
        expect(codec.decode(codec.encode(original))).toStrictEqual(original);
      }),
      { numRuns: 300 },
    );
  });

  it("writes plain standard CBOR", () => {
    expect(Buffer.from(codec.encode({ a: 1, b: [true, Buffer.from([7])] })).toString("hex")).toBe(
      "a2616101616282f54107",
    );
    expect(codec.encode([]).constructor).toBe(Uint8Array);
  });

  it("copies decoded bytes and leaves the input unchanged", () => {
    const encoded = codec.encode({ bytes: new Uint8Array([1, 2, 3]) });
    const decoded = codec.decode(encoded) as { readonly bytes: Uint8Array };
    encoded.fill(0);
    expect([...decoded.bytes]).toEqual([1, 2, 3]);
    expect(decoded.bytes.buffer.byteLength).toBe(3);
    expect(Object.keys(encoded)).toHaveLength(encoded.length);
    const fromBuffer = codec.decode(Buffer.from(codec.encode(new Uint8Array([5])))) as Uint8Array;
    expect(fromBuffer.constructor).toBe(Uint8Array);
  });

  it("keeps a Buffer and a Uint8Array distinct, and copies both out of the input", () => {
    const value = { buffer: Buffer.from("abc"), array: new Uint8Array([1]), none: Buffer.alloc(0) };
    const encoded = codec.encode(value);
    const decoded = codec.decode(encoded) as typeof value;
    encoded.fill(0);
    expect(decoded).toStrictEqual(value);
    expect(decoded.buffer.buffer.byteLength).toBe(3);
  });

  it("rejects a small message that would decode to too many objects", () => {
    const emptyBuffers = Buffer.concat([hex("9a 000f4240"), Buffer.alloc(1_000_000, 0x40)]);
    expect(() => codec.decode(emptyBuffers)).toThrow("more than 250000 items");
  });

  it("applies the same maxItems to encoding and decoding", () => {
    const small = cborCodec({ maxItems: 3 });
    expect(small.decode(small.encode(["abc", 2]))).toEqual(["abc", 2]);
    expect(() => small.encode([1, 2, 3])).toThrow("more than 3 items (maxItems)");
    expect(() => small.decode(codec.encode([1, 2, 3]))).toThrow("more than 3 items (maxItems)");
  });

  it.each<[string, (rows: object[]) => unknown]>([
    ["Map", (rows) => new Map(rows.entries())],
    ["Set", (rows) => new Set(rows)],
    ["object", (rows) => ({ ...rows })],
    ["array of few rows", (rows) => rows.slice(0, 95)],
  ])("refuses an oversized %s before it has read most rows", (_, collect) => {
    let reads = 0;
    const rows = Array.from({ length: 200 }, () => ({
      get id() {
        reads++;
        return 1;
      },
    }));
    expect(() => cborCodec({ maxItems: 100 }).encode(collect(rows))).toThrow("(maxItems)");
    expect(reads).toBeLessThan(5);
  });

  it("prevents prototype pollution", () => {
    expect(() => codec.decode(hex("a1 69 5f5f70726f746f5f5f a1 61 78 01"))).toThrow("__proto__");
    const parsed = codec.decode(codec.encode(JSON.parse('{"__proto__":{"x":1}}')));
    expect(Object.getPrototypeOf(parsed)).toBe(Object.prototype);
    expect(Object.entries(parsed as object)).toEqual([["__proto__", { x: 1 }]]);
  });

  it.each([
    ["a regular expression", "d81b 83 66526567457870 612b 6167", /tag 27/],
    ["an error", "d81b 82 654572726f72 6161", /tag 27/],
    ["a shareable value", "d81c 80", /tag 28/],
    ["a shared value", "d81d 00", /tag 29/],
    ["a cycle", "d81c 81 d81d 00", /tag 28/],
    ["a record definition", "d9dfff 83 19e000 81 6161 01", /tag 57343/],
    ["record definitions", "d9dffe 82 19e000 81 6161", /tag 57342/],
    ["bundled strings", "d9dff9 82 00 6161", /tag 57337/],
    ["a packed table", "d833 84 80 80 80 00", /tag 51/],
    ["a packed reference", "c6 00", /tag 6/],
    ["a legacy record", "d869 83 19e000 81 6161 01", /tag 105/],
    ["a tag on the wrong kind of item", "c1 6161", /tag 1 /],
    ["a tag on a tag", "c1 c1 00", /tag 1 /],
    ["a set that is not an array", "d90102 01", /tag 258/],
    ["a UTF-16 string that is not bytes", "d9bb90 01", /tag 48016/],
    ["an object whose key is not a string", "d9bb91 82 80 01", /key is not a string/],
    ["an oversized bigint", `c2 590401 ${"ff".repeat(1_025)}`, /tag 2 /],
    ["an indefinite-length map", "bf 6161 01 ff", /Indefinite-length/],
    ["an indefinite-length string", "7f 6161 ff", /malformed|truncated/],
    ["a stray break", "ff", /malformed/],
    ["a packed simple value", "e0", /simple value/],
    ["a long simple value", "f820", /simple value/],
    ["reserved bits", "1c", /malformed/],
    ["empty input", "", /truncated/],
    ["trailing bytes", "00 00", /trailing bytes/],
    ["an array longer than the input", "9affffffff", /truncated/],
    ["an array of impossible length", "9bffffffffffffffff 00", /truncated/],
    ["a map longer than the input", "baffffffff 00", /truncated/],
    ["a string longer than the input", "5affffffff", /truncated/],
    ["an unterminated array", "9f 01", /truncated|malformed/],
  ])("rejects %s", (_, digits, reason) => {
    expect(getDecodeError(hex(digits))).toMatch(reason);
  });

  it("rejects input truncated at any byte", () => {
    const whole = codec.encode({
      list: [1, "two", new Uint8Array(3), new Map([["k", 2n ** 70n]])],
      at: new Date(1_500),
    });
    for (let end = 0; end < whole.length; end++) getDecodeError(whole.slice(0, end));
  });

  it("accepts nesting up to maxDepth and rejects deeper nesting", () => {
    const nested = (depth: number) => new Uint8Array([...new Uint8Array(depth).fill(0x81), 0]);
    expect(getDecodeError(nested(65))).toMatch(/deeper than 64/);
    expect(() => codec.decode(nested(64))).not.toThrow();
    expect(getDecodeError(nested(100_000))).toMatch(/deeper than 64/);
    expect(getDecodeError(nested(3), { maxDepth: 2 })).toMatch(/deeper than 2/);
    expect(() => cborCodec({ maxDepth: 0 })).toThrow("from 1 to 512");
  });

  it("accepts indefinite-length arrays", () => {
    expect(codec.decode(hex("9f 01 9f 02 ff 81 03 ff"))).toEqual([1, [2], [3]]);
  });

  it("throws only INVALID_ARGUMENT on random bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
        try {
          codec.decode(bytes);
        } catch (error) {
          expect(isRpcError(error, "OCTOPII_RPC_INVALID_ARGUMENT")).toBe(true);
        }
      }),
      { numRuns: 2_000 },
    );
  });

  it.each<[string, unknown]>([
    [
      "integers at each size boundary",
      [23, 24, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32].flatMap((n) => [n, -n, -n - 1]),
    ],
    ["byte order marks inside a string", ["x\ufeff", `x\ufeff${"x".repeat(100)}`]],
    ["leading byte order marks", ["\ufeff", `\ufeff${"x".repeat(100)}`, { "\ufeff": 1 }]],
    ["unpaired surrogates", ["a\ud83d", { "\ude00": 1 }, new Map([["\ud83d", new Set("\ude00")]])]],
    ["special keys", { toJSON: 1, toString: 2, hasOwnProperty: 3, "": 4 }],
    ["extreme dates", [8.64e15, -8.64e15, -1, 2 ** 32 * 1_000].map((ms) => new Date(ms))],
    [
      "bigints at each size boundary",
      [0n, 255n, 2n ** 64n - 1n, 2n ** 64n, 2n ** 8_192n - 1n].flatMap((n) => [n, -n]),
    ],
    ["a repeated reference", new Array(2).fill({ a: 1 })],
    ["a partial view", Int16Array.of(1, -2, 3).subarray(1)],
    [
      "every typed array",
      [
        Uint8Array,
        Uint8ClampedArray,
        Int8Array,
        Uint16Array,
        Int16Array,
        Uint32Array,
        Int32Array,
        Float32Array,
        Float64Array,
        BigInt64Array,
        BigUint64Array,
      ].map((Class) => new Class(Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8).buffer)),
    ],
    ["objects inside a map with object keys", new Map([[{ a: 1 }, { b: new Map([[1, {}]]) }]])],
  ])("preserves %s", (_, value) => {
    expect(codec.decode(codec.encode(value))).toStrictEqual(value);
  });

  it.each<[string, unknown, unknown]>([
    [
      "objects from another realm",
      runInNewContext("[new Date(5), Int16Array.of(2), { a: [] }, new Map([[1, new Set([2])]])]"),
      [new Date(5), Int16Array.of(2), { a: [] }, new Map([[1, new Set([2])]])],
    ],
    ["an object without a prototype", parse("a=1&b=2"), { a: "1", b: "2" }],
    ["a proxy", new Proxy({ a: new Proxy([1], {}) }, {}), { a: [1] }],
    ["a getter", Object.defineProperty({}, "a", { get: () => 1, enumerable: true }), { a: 1 }],
    ["hidden properties", Object.defineProperty({ [Symbol("s")]: 1 }, "a", { value: 1 }), {}],
    ["the match of a regular expression", "ab".match(/(a)b/), ["ab", "a"]],
    ["array holes", new Array(2), [undefined, undefined]],
    ["negative zero", [Math.round(-0.2), new Map([[1, -0]])], [0, new Map([[1, 0]])]],
  ])("sends the data of %s", (_, value, expected) => {
    expect(codec.decode(codec.encode(value))).toStrictEqual(expected);
  });

  it("encodes the value that it checked, even if a getter changes it", () => {
    const values = [1, /x/];
    const value = Object.defineProperty({}, "a", { get: () => values.shift(), enumerable: true });
    expect(codec.decode(codec.encode(value))).toEqual({ a: 1 });
  });

  it("keeps each result intact while later calls encode, fail or run inside a getter", () => {
    const results: [Uint8Array, unknown][] = [];
    const encode = (value: unknown, expected = value) =>
      results.push([codec.encode(value), expected]);
    for (let length = 0; length < 40_000; length = Math.ceil(1.1 * length) + 1) {
      const texts = ["a".repeat(length), "é".repeat(length % 70)];
      const get = () => encode(texts) > 0;
      const nested = Object.defineProperty({}, "a", { get, enumerable: true });
      encode([texts, nested, texts], [texts, { a: true }, texts]);
      if (length % 5 === 0) expect(() => encode([texts, /x/])).toThrow(TypeError);
    }
    for (const [bytes, expected] of results) expect(codec.decode(bytes)).toEqual(expected);
  });

  const cycle: unknown[] = [];
  cycle.push(cycle);
  it.each<[string, unknown[]]>([
    ["functions and symbols", [() => 1, Symbol("s"), { toJSON: () => 1 }]],
    [
      "other built-in classes",
      [
        new Error("x"),
        /x/,
        new URL("https://example.org/"),
        new ArrayBuffer(1),
        new DataView(new ArrayBuffer(1)),
        new WeakMap(),
        Promise.resolve(),
        [1].values(),
        Object(1),
      ],
    ],
    [
      "subclasses",
      [
        new (class {})(),
        new (class extends Map {})(),
        new (class extends Array {})(),
        new (class extends Uint8Array {})(1),
      ],
    ],
    ["inherited properties", [Object.create({ a: 1 })]],
    ["invalid and imprecise dates", [new Date(Number.NaN), new Date(4.45e15 + 21)]],
    ["oversized bigints", [2n ** 8_192n]],
    ["cycles", [cycle]],
  ])("fails to encode %s", (_, values) => {
    for (const value of values)
      expect(() => codec.encode({ value })).toThrow(/does not support .* at value\.value/);
  });

  it("accepts only a class without methods if dataClasses is set", () => {
    class Point {
      x = 1;
    }
    class MovablePoint extends Point {
      move(): void {
        this.x += 1;
      }
    }
    const lenient = cborCodec({ dataClasses: true });
    expect(lenient.decode(lenient.encode(new Point()))).toStrictEqual({ x: 1 });
    expect(() => lenient.encode(new MovablePoint())).toThrow("an instance of MovablePoint");
  });

  it("names the path and the remedy in a TypeError", () => {
    const encode = () => codec.encode({ ok: [1], "a b": [0, new Map([["k", [/x/]]])] });
    expect(encode).toThrow(TypeError);
    expect(encode).toThrow('an instance of RegExp at value["a b"][1][0].value[0]. Convert it');
  });

  it("preserves a key named constructor", () => {
    for (const value of [{ constructor: null }, { constructor: "Array" }])
      expect(Object.entries(codec.decode(codec.encode(value)) as object)).toEqual(
        Object.entries(value),
      );
  });

  it("applies the same maxDepth to encoding and decoding", () => {
    const empty = [[], {}, new Set(), new Map(), new Uint8Array(1), new Int8Array(1)];
    const filled = [[1], { a: 1 }, new Set([1]), new Map([[1, 1]]), new Date(5), 1n, -(2n ** 64n)];
    const escaped = ["\ud83d", { "\ud83d": 1 }, JSON.parse('{"__proto__":1}')];
    for (const item of [...empty, ...filled, ...escaped])
      for (const maxDepth of [1, 2, 3, 4]) {
        const shallow = cborCodec<unknown>({ maxDepth });
        const bytes = codec.encode([item]);
        expect(succeeds(() => shallow.encode([item]))).toBe(succeeds(() => shallow.decode(bytes)));
      }
  });

  it("validates decoded values with the check option", () => {
    const checked = cborCodec<number>({
      check: (value) => {
        if (typeof value !== "number") throw new TypeError("not a number");
        return value;
      },
    });
    expect(checked.decode(codec.encode(4))).toBe(4);
    expect(() => checked.decode(codec.encode("4"))).toThrow("not a number");
  });
});

describe("textCodec", () => {
  it("fails to encode an unpaired surrogate", () => {
    expect(() => textCodec.encode("a\ud83d")).toThrow(/unpaired surrogate at index 1/);
  });
});

describe("cborCodec with structures", () => {
  const list = [["id", "name"]];
  const structures = {
    list,
    select: (keys: readonly string[]) => (`${keys}` === "id,name" ? 0 : -1),
  };

  it.each([false, true])("encodes only the values of a known root (trusted: %s)", (trusted) => {
    const shared = cborCodec({ structures, trusted });
    const value = { id: { id: 3, name: 4 }, name: Buffer.of(2) };
    const bytes = shared.encode(value).slice();
    expect(bytes).toEqual(hex("d9e000 82 a2 626964 03 646e616d65 04 4102"));
    // cbor-x compiles a reader after a few objects, and decodes small inputs from one buffer.
    const decoded = Array.from({ length: 5 }, () => shared.decode(bytes));
    shared.decode(shared.encode("x".repeat(20)));
    expect(decoded).toEqual(Array(5).fill(value));
  });

  it("is rejected by a codec without them", () => {
    expect(getDecodeError(hex("d9e000 82 01 02"))).toContain("CBOR tag 57344 is unsupported");
  });

  it("counts a structure toward the depth limit", () => {
    const nested = hex("d9e000 82 01 d9e000 82 01 02");
    expect(getDecodeError(nested, { structures, maxDepth: 1 })).toContain("deeper than 1");
  });
});
