import { expect, test } from "vitest";
import { openDevCluster, run } from "../src/index.ts";

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["args must be an array", () => run(wrong("status"), wrong({}))],
  ["io.stdout must be a stream", () => run([], wrong(undefined))],
  ["options.directory must be a path", () => openDevCluster(wrong({}))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
