import { expect, test } from "vitest";
import {
  decodeMessages,
  emptyConfiguration,
  inspectGroup,
  listMembers,
  openRaftNode,
} from "../src/index.ts";

const identity = { id: 1, initialConfiguration: emptyConfiguration };

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["identity must be an object", () => openRaftNode(wrong(1), wrong({}))],
  ["dependencies.tickMs is unknown", () => openRaftNode(identity, wrong({ tickMs: 1 }))],
  [
    "electionTimeout is not an option",
    () => openRaftNode(identity, wrong({}), wrong({ electionTimeout: 1 })),
  ],
  ["storage must be a log storage", () => inspectGroup(wrong(undefined))],
  ["configuration must be a configuration", () => listMembers(wrong({ voters: [1] }))],
  ["frame must be a Uint8Array", () => decodeMessages(wrong("frame"))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
