import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { expect, it } from "vitest";
import { cborCodec } from "../src/index.ts";

const codec = cborCodec();
const encodeText = (tag: number, text: string) =>
  Buffer.concat([Buffer.of(0xd9, tag >> 8, tag & 0xff), codec.encode(text)]);

it.for([temporalValues, otherTemporalValues])("preserves each class, in every place", (values) => {
  const all = Object.values(values);
  const message = { values, set: new Set(all), map: new Map(all.map((one) => [one, one])) };
  for (const decoder of [codec, cborCodec({ trusted: true })])
    expect(spellOut(decoder.decode(codec.encode(message)))).toEqual(spellOut(message));
});

it("has a fixed tag and text for each class", () => {
  const texts = [
    "2031-05-17T07:30:00.123456789Z",
    "2031-05-17T09:30:00.123456789+02:00[Europe/Paris]",
    "2031-05-17",
    "09:30:00.123456789",
    "2031-05-17T09:30:00.123456789",
    "2031-05",
    "05-17",
    "-P1MT2H",
  ];
  expect(Object.values(temporalValues).map((one) => Buffer.from(codec.encode(one)))).toEqual(
    texts.map((text, at) => encodeText(48_032 + at, text)),
  );
});

it("keeps the instant of a value that was written under other rules for its zone", () => {
  const decoded = codec.decode(encodeText(48_033, "2031-05-17T09:30:00+05:00[Europe/Paris]"));
  expect(String(decoded)).toBe("2031-05-17T06:30:00+02:00[Europe/Paris]");
});

it("passes on a value with an unknown zone only if it is opaque", () => {
  const bytes = encodeText(48_033, "2031-05-17T09:30:00+05:00[Mars/Olympus]");
  const opaque = cborCodec({ opaqueTemporal: true }).decode(bytes);
  expect(Buffer.from(codec.encode(opaque))).toEqual(bytes);
  expect(() => codec.decode(bytes)).toThrow(/Mars\/Olympus.*upgrade Node.js/);
});

it("refuses a tag with invalid content", () => {
  const invalid = [
    encodeText(48_032, "yesterday"),
    encodeText(48_039, '{"hours":1.5}'),
    encodeText(48_039, `PT${"0".repeat(600)}S`),
    encodeText(48_040, "2031-05-17"),
    Buffer.of(0xd9, 0xbb, 0xa0, 0x01),
    Buffer.of(0xd8, 84, 0x41, 0),
  ];
  for (const bytes of invalid)
    expect(() => codec.decode(bytes)).toThrow(expect.objectContaining({ name: "RpcError" }));
});

it("refuses a subclass and raw JSON, with the path", () => {
  class Birthday extends Temporal.PlainDate {}
  expect(() => codec.encode({ on: new Birthday(2000, 1, 1) })).toThrow("Birthday at value.on");
  const raw: unknown = Reflect.get(JSON, "rawJSON")("1");
  expect(() => codec.encode({ id: raw })).toThrow("JSON.rawJSON() at value.id");
});

it("encodes a Float16Array as in RFC 8746", () => {
  const view = Float16Array.of(7, 1.5, -Infinity).subarray(1);
  expect(Buffer.from(codec.encode(view)).toString("hex")).toBe("d85444003e00fc");
  for (const hex of ["d85444003e00fc", "d850443e00fc00"])
    expect(codec.decode(Buffer.from(hex, "hex"))).toStrictEqual(Float16Array.of(1.5, -Infinity));
});
