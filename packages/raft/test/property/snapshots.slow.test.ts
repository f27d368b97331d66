import { describe, expect, it } from "vitest";
import { effort, explore } from "./explore.ts";
import { snapshotProfile } from "./profiles.ts";

describe("random schedules with snapshots and compaction every few entries (Raft §7)", () => {
  it("lose no committed entry, apply each entry once and bring all nodes up to date", {
    timeout: 60_000 * effort,
  }, () => {
    const seen = explore(snapshotProfile, 1000 * effort);
    for (const event of ["compact", "snapshot available", "snapshot restored"])
      expect(seen.get(event) ?? 0, event).toBeGreaterThan(200);
    expect(seen.get("snapshot ignored") ?? 0).toBeGreaterThan(0);
  });
});
