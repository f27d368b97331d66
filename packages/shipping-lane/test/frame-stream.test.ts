import type { Stream } from "@octopii/interfaces";
import { expect, it } from "vitest";
import { LaneError } from "../src/errors.ts";
import { FrameStream } from "../src/stream/frame-stream.ts";

it("drops optional frames while the peer is not reading", () => {
  const written: number[] = [];
  const stream = { write: (bytes: Uint8Array) => written.push(...bytes) < 2 } as Stream;
  const frames = new FrameStream(
    stream,
    100,
    () => new LaneError("OCTOPII_LANE_CLOSED", "Closed."),
  );
  for (const byte of [1, 2, 3, 4]) frames.tryWrite(Uint8Array.of(byte));
  stream.onDrain?.();
  frames.tryWrite(Uint8Array.of(5));
  expect(written).toEqual([1, 2, 5]);
});
