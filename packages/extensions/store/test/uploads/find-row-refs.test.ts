import { expect, it } from "vitest";
import { encodeValue } from "../../src/data/encoding/values.ts";
import { findRowRefs } from "../../src/execution/files/find-row-refs.ts";

const ref = `octopii-file-${"ab".repeat(32)}`;

it.each([
  ["UTF-8", "é"],
  ["UTF-16", "\ud800"],
])("finds a reference in a short or long text that is stored as %s", (_, mark) => {
  for (let length = 0; length < 700; length++) {
    const text = mark + "x".repeat(length);
    expect(findRowRefs("key", encodeValue({ text: text + ref }))).toEqual([ref]);
    expect(findRowRefs("key", encodeValue({ text }))).toBeNull();
  }
});
