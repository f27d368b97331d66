import { describe, expect, it } from "vitest";
import { effort, explore } from "./explore.ts";
import { membershipProfile } from "./profiles.ts";

describe("random schedules with membership changes (Raft §6, thesis chapter 4)", () => {
  it("keep one history of committed configurations with overlapping quorums", {
    timeout: 60_000 * effort,
  }, () => {
    const seen = explore(membershipProfile, 1200 * effort);
    for (const event of [
      "autoLeave",
      "changeProposed",
      "changeRejected",
      "snapshot restored",
      "truncate",
    ]) {
      expect(seen.get(event) ?? 0, event).toBeGreaterThan(50);
    }
  });

  it("keep it while leaders record storage IDs", { timeout: 60_000 * effort }, () => {
    const seen = explore({ ...membershipProfile, hasStorageIds: true }, 200 * effort);
    expect(seen.get("changeProposed")).toBeGreaterThan(50);
  });
});
