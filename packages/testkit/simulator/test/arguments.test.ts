import { expect, test } from "vitest";
import { checkEvents, checkLinearizability, registerModel, simulate } from "../src/index.ts";

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["stateMachine must be a function", () => simulate(wrong(1))],
  ["seed must be an integer", () => simulate(wrong({ seed: "1" }))],
  ["model must be a model", () => checkLinearizability(wrong(registerModel), [])],
  [
    "options.limit is unknown",
    () => checkLinearizability(registerModel(), [], wrong({ limit: 1 })),
  ],
  ["events must be an array", () => checkEvents(registerModel(), wrong({}))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
