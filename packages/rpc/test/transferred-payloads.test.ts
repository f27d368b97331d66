import { expect, it } from "vitest";
import { FrameDecoder } from "../src/frames/frame-decoder.ts";
import { frameTypes } from "../src/frames/frame-format.ts";
import { encodeFrame } from "./support/streaming.ts";

/** Decodes one chunk of responses, and tries to move each body to another thread at once. */
function transferEach(sizes: readonly number[]): (number | "refused")[] {
  const results: (number | "refused")[] = [];
  const decoder = new FrameDecoder(1024 * 1024, {
    onFrame(_type, _flags, _extra, _callId, bytes, start, end) {
      const body = bytes.subarray(start, end);
      try {
        results.push(structuredClone(body, { transfer: [body.buffer as ArrayBuffer] }).length);
      } catch {
        results.push("refused");
      }
      return null;
    },
  });
  const frames = sizes.map((size) =>
    encodeFrame({ frameType: frameTypes.response, callId: 1, payload: new Uint8Array(size) }),
  );
  expect(decoder.push(new Uint8Array(Buffer.concat(frames)))).toBeNull();
  return results;
}

it("lets a large payload be transferred without the frames that arrived with it", () => {
  expect(transferEach([20_000, 20_000])).toEqual([20_000, 20_000]);
  expect(transferEach([20_000])).toEqual([20_000]);
});

it("refuses to transfer a small payload whose buffer holds other frames", () => {
  expect(transferEach([100, 20_000, 100])).toEqual(["refused", 20_000, "refused"]);
});
