import { expect, test } from "vitest";
import { checkEvents, checkLinearizability, registerModel, runCluster } from "../src/index.js";

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["options must be an object", () => runCluster(wrong(1))],
  ["options.seed must be a number", () => runCluster({ seed: wrong("1") })],
  ["model must be a model", () => checkLinearizability(wrong(registerModel), [])],
  [
    "options.limit is unknown",
    () => checkLinearizability(registerModel(), [], wrong({ limit: 1 })),
  ],
  ["events must be an array", () => checkEvents(registerModel(), wrong({}))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
