import { expect, test } from "vitest";
import {
  createManualTime,
  createMemoryNetwork,
  createRandom,
  createSimulation,
} from "../src/index.ts";

const world = () => createSimulation({ seed: 1 });

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["options must be an object", () => createSimulation(wrong(1))],
  ["seed must be a number", () => createRandom(wrong({ seed: 1 }))],
  ["options.now is unknown", () => createManualTime(wrong({ now: 1 }))],
  ["scheduler must be a scheduler", () => createMemoryNetwork(wrong(undefined))],
  ["milliseconds must be a number", () => world().runFor(wrong("5"))],
  ["promise must be a promise", () => world().runUntilSettled(wrong(String))],
  ["host must be a string", () => world().network.isolate(wrong(1))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
