import { describe, expect, it } from "vitest";
import { StateDigests } from "../../src/oracles/state-digests.js";

/** Node 1 has applied entries 1, 2 and 5; the two between were for no state machine. */
function told(): StateDigests {
  const digests = new StateDigests();
  for (const [index, state] of [
    [1, "a"],
    [2, "ab"],
    [5, "abc"],
  ] as const)
    digests.applied(1, index, state);
  return digests;
}

describe("equal states", () => {
  it("are what everybody holds after the same entry", () => {
    told().applied(2, 2, "ab");
    expect(() => told().applied(2, 2, "b")).toThrow(
      /node 2 applied entry 2, and holds another state/,
    );
  });

  it("are what a snapshot stands for, though its last entry was for no state machine", () => {
    told().restored(2, 4, "ab");
    told().restored(2, 5, "abc");
    expect(() => told().restored(2, 4, "abc")).toThrow(
      /node 2 took the state of a snapshot of entry 4/,
    );
  });

  it("are remembered for a while, not for ever", () => {
    const digests = told();
    digests.applied(1, 1_000, "z");
    digests.restored(2, 2, "older than anybody remembers");
    digests.applied(2, 2, "older than anybody remembers");
    expect(() => digests.applied(2, 1_000, "y")).toThrow(/entry 1000/);
  });
});
