import fc from "fast-check";
import { expect, it } from "vitest";
import { memoryEngine } from "../src/engine/memory-engine.js";

const aStep = fc.record({
  action: fc.constantFrom("put", "put", "delete", "snapshot", "release"),
  key: fc.constantFrom("a", "b", "c"),
  bytes: fc.constantFrom(1, 4_096, 4_097, 4_200, 8_000, 20_000),
});

const describeValue = (value: Uint8Array | undefined): string | undefined =>
  value && `${value.length} bytes of ${value[0]} to ${value.at(-1)}`;

it("reuses buffers without changing values that were read or that a snapshot holds", () => {
  fc.assert(
    fc.property(fc.array(aStep, { minLength: 30, maxLength: 60 }), (steps) => {
      const engine = memoryEngine();
      const model = new Map<string, Uint8Array>();
      const reads: [Uint8Array | undefined, Uint8Array | undefined][] = [];
      const views: [ReturnType<typeof engine.snapshot>, typeof model][] = [];
      for (const [index, { action, key, bytes }] of steps.entries()) {
        if (action === "put") {
          model.set(key, new Uint8Array(bytes).fill(index));
          engine.put(key, new Uint8Array(bytes).fill(index));
        } else if (action === "delete") {
          model.delete(key);
          engine.delete(key);
        } else if (action === "snapshot") views.push([engine.snapshot(), new Map(model)]);
        else if (action === "release") for (const [view] of views.splice(0)) view.release();
        for (const [reader, rows] of [[engine, model] as const, ...views])
          for (const one of "abc") reads.push([reader.get(one), rows.get(one)]);
        for (const one of "abc")
          expect(describeValue(engine.get(one, true))).toBe(describeValue(model.get(one)));
      }
      expect(reads.map(([read]) => describeValue(read))).toEqual(
        reads.map(([, written]) => describeValue(written)),
      );
    }),
  );
});
