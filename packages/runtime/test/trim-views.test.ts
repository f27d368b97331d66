import { describe, expect, it } from "vitest";
import { trimViews } from "../src/trim-views.ts";

const createFile = (): Uint8Array<ArrayBuffer> => Uint8Array.from({ length: 256 }, (_, i) => i);
const clone = <Value>(input: Value): Value => structuredClone(trimViews(input, [])) as Value;

describe("trimViews", () => {
  it.each<[string, (buffer: ArrayBuffer) => ArrayBufferView]>([
    ["a Buffer", (buffer) => Buffer.from(buffer, 3, 16)],
    ["a Float64Array", (buffer) => new Float64Array(buffer, 8, 2)],
    ["a BigInt64Array", (buffer) => new BigInt64Array(buffer, 0, 2)],
    ["a DataView", (buffer) => new DataView(buffer, 5, 16)],
  ])("keeps only the bytes of %s", (_name, createView) => {
    const view = createView(createFile().buffer);
    const copy = clone(view);
    expect(copy).toStrictEqual(structuredClone(view));
    expect(copy.buffer.byteLength).toBe(16);
  });

  it("finds a view in every container, and keeps cycles and shared references", () => {
    const view = createFile().subarray(10, 12);
    class Job {
      readonly list = [view];
      readonly map = new Map([[view, view]]);
      readonly set = new Set([view]);
      readonly date = new Date(5);
      readonly self = this;
    }
    const job = new Job();
    const copy = clone(job);
    const [copied = view] = copy.list;
    expect(copy).toEqual(structuredClone(job));
    expect(copied.buffer.byteLength).toBe(2);
    expect(copy.map.get(copied)).toBe(copied);
    expect(copy.set.has(copied)).toBe(true);
    expect(copy.self).toBe(copy);
    expect(job.list[0]).toBe(view);
  });

  it("keeps the overlaps and the alignment of several views of one buffer", () => {
    const file = createFile();
    const input = {
      far: file.subarray(250),
      words: new Uint32Array(file.buffer, 104, 2),
      bytes: file.subarray(101, 106),
      inner: file.subarray(102, 103),
    };
    const copy = clone(input);
    expect(copy).toEqual(input);
    expect(copy.far.buffer).toBe(copy.words.buffer);
    expect(copy.far.buffer.byteLength).toBe(24);
    copy.words.fill(0);
    expect([...copy.bytes]).toEqual([101, 102, 103, 0, 0]);
  });

  it("keeps bytes aligned, so that a worker can read them as larger elements", () => {
    const file = createFile();
    const { samples } = clone({ name: file.subarray(8, 11), samples: file.subarray(16, 32) });
    const numbers = new Float64Array(samples.buffer, samples.byteOffset, 2);
    expect(numbers).toEqual(new Float64Array(file.buffer, 16, 2));
  });

  it("leaves a buffer whole if it is shared, transferred or a part of the input", () => {
    const shared = { view: new Uint8Array(new SharedArrayBuffer(8), 4) };
    expect(trimViews(shared, [])).toBe(shared);
    const view = createFile().subarray(4);
    expect(trimViews(view, [view.buffer])).toBe(view);
    const both = [view, view.buffer];
    expect(trimViews(both, [])).toBe(both);
  });

  it("calls a getter once, and keeps a key named __proto__", () => {
    let calls = 0;
    const input = {
      ["__proto__"]: createFile().subarray(1, 2),
      get count() {
        calls += 1;
        return calls;
      },
    };
    expect(Object.entries(clone(input))).toEqual([
      ["__proto__", Uint8Array.of(1)],
      ["count", 1],
    ]);
  });
});
