import { describe, expect, it } from "vitest";
import { effort, explore, type Profile } from "./explore.js";
import { everythingProfile } from "./profiles.js";

const witnesses = { voters: [2, 3, 3, 5], witnesses: [2, 5] };
const weights = { ...everythingProfile.weights, idle: 3, depose: 0.2, restart: 8, heal: 5 };
const quiescence = { electionTicks: 3, quiesceTicks: 6, preVote: true };
const zones = { 1: "a", 2: "a", 3: "b", 4: "c", 5: "b" };
const cases: readonly [name: string, profile: Partial<Profile>, event: string][] = [
  ["witnesses", witnesses, "snapshot restored"],
  ["quiescence", { weights, options: quiescence }, "quiescence"],
  [
    "zones, and commands that are applied ahead of the disk",
    { options: { zones, maxApplyAheadBytes: 1_000 } },
    "compact",
  ],
  [
    "all of these",
    { ...witnesses, weights, options: { ...quiescence, zones, maxApplyAheadBytes: 1_000 } },
    "quiescence",
  ],
];

describe("random schedules are safe, and the group works again afterwards", () => {
  it.each(cases)("with %s", { timeout: 60_000 * effort }, (_name, profile, event) => {
    expect(explore({ ...everythingProfile, ...profile }, 150 * effort).get(event)).toBeGreaterThan(
      10,
    );
  });
});
