import { describe, expect, it } from "vitest";
import { StateDigests } from "../../src/oracles/state-digests.ts";

/** Node 1 has applied entries 1, 2 and 5. Entries 3 and 4 were not commands. */
function createDigests(): StateDigests {
  const digests = new StateDigests();
  for (const [index, state] of [
    [1, "a"],
    [2, "ab"],
    [5, "abc"],
  ] as const)
    digests.applied(1, index, state);
  return digests;
}

describe("StateDigests", () => {
  it("detects different states after the same entry", () => {
    createDigests().applied(2, 2, "ab");
    expect(() => createDigests().applied(2, 2, "b")).toThrow(
      /state of node 2 after entry 2 differs/,
    );
  });

  it("checks a restored snapshot whose last entry is not a command", () => {
    createDigests().restored(2, 4, "ab");
    createDigests().restored(2, 5, "abc");
    expect(() => createDigests().restored(2, 4, "abc")).toThrow(
      /state of node 2 after restoring a snapshot of entry 4 differs/,
    );
  });

  it("keeps only recent digests", () => {
    const digests = createDigests();
    digests.applied(1, 1_000, "z");
    digests.restored(2, 2, "too old to check");
    digests.applied(2, 2, "too old to check");
    expect(() => digests.applied(2, 1_000, "y")).toThrow(/entry 1000/);
  });
});
