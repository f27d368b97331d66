import { describe, expect, it } from "vitest";
import { effort, explore } from "./explore.ts";
import { everythingProfile, readProfile } from "./profiles.ts";

describe("random schedules with reads (thesis §6.4)", () => {
  it("never serve a stale lease or quorum read while clocks drift within the bound", {
    timeout: 60_000 * effort,
  }, () => {
    const seen = explore(readProfile, 600 * effort);
    for (const event of ["read by lease", "read by quorum", "read rejected", "transfer"])
      expect(seen.get(event) ?? 0, event).toBeGreaterThan(200);
  });

  it("never serve a stale read during membership changes and compaction", {
    timeout: 60_000 * effort,
  }, () => {
    const seen = explore(everythingProfile, 600 * effort);
    for (const event of ["read by quorum", "autoLeave", "snapshot restored"])
      expect(seen.get(event) ?? 0, event).toBeGreaterThan(100);
  });
});
