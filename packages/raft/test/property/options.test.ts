import { describe, expect, it } from "vitest";
import { effort, explore, type Profile } from "./explore.js";
import { everythingProfile } from "./profiles.js";

const weights = { ...everythingProfile.weights, idle: 3, depose: 0.2, restart: 8, heal: 5 };
const quiescence = { electionTicks: 3, quiesceTicks: 6, preVote: true };
const cases: readonly [name: string, profile: Partial<Profile>, event: string][] = [
  ["quiescence", { weights, options: quiescence }, "quiescence"],
];

describe("random schedules with optional features", () => {
  it.each(cases)(
    "stay safe and recover with %s",
    { timeout: 60_000 * effort },
    (_name, profile, event) => {
      expect(
        explore({ ...everythingProfile, ...profile }, 150 * effort).get(event),
      ).toBeGreaterThan(10);
    },
  );
});
