import { expect, test } from "vitest";
import { createShippingLane } from "../src/index.ts";

const lane = createShippingLane();
const connection = { openStream: () => null } as never;

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["dependencies.chunkBytes is unknown", () => createShippingLane(wrong({ chunkBytes: 1 }))],
  ["connection must be a connection", () => lane.sendFile(wrong("file"), connection)],
  ["path must be a path", () => lane.sendFile(connection, wrong(new URL("file:///a")))],
  [
    "options.progress is unknown",
    () => lane.sendFile(connection, "a", wrong({ progress: String })),
  ],
  ["bytes must be a Uint8Array", () => lane.sendBytes(connection, wrong("text"), { name: "a" })],
  [
    "options.name must be a string",
    () => lane.sendBytes(connection, new Uint8Array(1), wrong(undefined)),
  ],
  ["directory must be a path", () => lane.cleanUp(wrong(undefined))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
