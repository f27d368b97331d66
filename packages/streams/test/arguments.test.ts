import { expect, test } from "vitest";
import { acceptStreams, asyncStream, webStreams } from "../src/index.js";

const stream = { read: String, write: String, reset: String, stop: String } as never;

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["stream must be a transport stream", () => asyncStream(wrong(undefined))],
  ["connection must be a connection", () => acceptStreams(stream)],
  ["the result of asyncStream()", () => webStreams(stream)],
  ["options.code is unknown", () => webStreams(asyncStream(stream), wrong({ code: 1 }))],
  ["such as { signal }", () => asyncStream(stream).read(wrong(AbortSignal.abort()))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
