import { expect, it } from "vitest";
import { findFileRefs } from "../src/file-refs.ts";

const ref = `octopii-file-${"0123456789abcdef".repeat(4)}`;

it.each([0x00, 0x2d, 0x61, 0xff])("finds a reference at each offset among bytes of %i", (fill) => {
  for (let offset = 0; offset < 200; offset++)
    for (const trailing of [0, 1, 70]) {
      const parts = [
        Buffer.alloc(offset + 3, fill),
        Buffer.from(ref),
        Buffer.alloc(trailing, fill),
      ];
      const bytes = new Uint8Array(Buffer.concat(parts)).subarray(3);
      expect(findFileRefs(bytes)).toEqual([ref]);
    }
});

it("finds every reference of a text or of bytes, and none that is cut", () => {
  const other = ref.replace("0123", "3210");
  const text = `Grüße /${ref}.png ${ref.slice(0, -1)} ${other}`;
  for (const content of [text, Buffer.from(text)])
    expect(findFileRefs(content)).toEqual([ref, other]);
  expect(findFileRefs(Buffer.from(`${ref.slice(0, -1)} and more`))).toBeNull();
});
