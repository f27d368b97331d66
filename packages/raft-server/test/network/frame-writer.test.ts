import { concatBytes } from "@octopii/common";
import type { Stream } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { FrameWriter } from "../../src/network/transport-peer-network.ts";

describe("FrameWriter", () => {
  it("throws from the next write() if the stream broke while draining", () => {
    let broken = false;
    const write = (): boolean => {
      if (broken) throw new Error("stopped by the peer");
      return false;
    };
    const stream = { write, onDrain: null } as unknown as Stream;
    const writer = new FrameWriter(stream, 100);
    writer.write([new Uint8Array([1])]);
    writer.write([new Uint8Array([2])]);
    broken = true;
    expect(() => stream.onDrain?.()).not.toThrow();
    expect(() => writer.write([new Uint8Array([3])])).toThrow("stopped by the peer");
  });

  it("queues frames in order for a slow stream, and drops whole frames over the limit", () => {
    const written: Uint8Array[] = [];
    let room = 1;
    const stream = {
      write: (bytes: Uint8Array) => written.push(bytes) < room,
      onDrain: null,
    } as unknown as Stream;
    const writer = new FrameWriter(stream, 4);
    expect(writer.write([new Uint8Array([1])])).toBe(true);
    expect(writer.write([new Uint8Array([2]), new Uint8Array([3])])).toBe(true);
    expect(writer.write([new Uint8Array([4, 4, 4])])).toBe(false);
    expect(writer.write([new Uint8Array([5])])).toBe(true);
    expect(concatBytes(written)).toEqual(new Uint8Array([1]));
    room = 3;
    stream.onDrain?.();
    expect(concatBytes(written)).toEqual(new Uint8Array([1, 2, 3]));
    room = 99;
    stream.onDrain?.();
    expect(concatBytes(written)).toEqual(new Uint8Array([1, 2, 3, 5]));
    expect(writer.write([new Uint8Array([6])])).toBe(true);
    expect(concatBytes(written)).toEqual(new Uint8Array([1, 2, 3, 5, 6]));
  });
});
