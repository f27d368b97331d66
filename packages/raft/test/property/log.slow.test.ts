import { describe, expect, it } from "vitest";
import { effort, explore } from "./explore.ts";
import { logProfile } from "./profiles.ts";

describe("random schedules of elections and appends (Raft figure 3)", () => {
  it("preserve the safety properties and recover afterwards", {
    timeout: 60_000 * effort,
  }, () => {
    const seen = explore(logProfile, 1500 * effort);
    for (const event of [
      "truncate",
      "appendRejected",
      "quorumLost",
      "inLease",
      "drop staleTerm",
      "proposalsDropped",
    ]) {
      expect(seen.get(event) ?? 0, event).toBeGreaterThan(50);
    }
  });
});
