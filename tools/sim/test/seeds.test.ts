import { expect, it, onTestFinished, vi } from "vitest";
import { repositoryRoot } from "../../shared/root.ts";
import { chooseProfile } from "../choose-profile.ts";
import { deriveFirstSeed, getCommit } from "../commit.ts";
import { mixes, profiles } from "../profiles.ts";

const memberProfiles = [
  "server",
  "operator",
  "server-operator",
  "directories",
  "server-directories",
];

it.each([...mixes])(
  "runs every store profile and async-machine once in each cycle of %s",
  (mix, keyValue) => {
    const stores = Object.keys(profiles).filter((name) =>
      /^(store|deploys|async|order|files|uploads)/.test(name),
    );
    const chosen = Array.from({ length: 5 * stores.length }, (_, i) =>
      chooseProfile(mix, 4_000_000_003 + i),
    );
    expect(chosen.filter((name) => stores.includes(name)).sort()).toEqual(stores.sort());
    expect(new Set(chosen.filter((name) => !stores.includes(name)))).toEqual(
      new Set([keyValue, "typed", ...memberProfiles]),
    );
  },
);

it.each([...mixes.keys()])("gives typed machines a quarter of the seeds of %s", (mix) => {
  const chosen = Array.from({ length: 75 }, (_, i) => chooseProfile(mix, 4_000_000_003 + i));
  expect(chosen.filter((name) => name === "typed").length).toBeGreaterThanOrEqual(75 / 4);
});

it.each([0, 4, 4_000_000_003])("runs the server and the operator in 15 seeds from %i", (start) => {
  const chosen = Array.from({ length: 15 }, (_, i) => chooseProfile("mix", start + i));
  expect(chosen).toEqual(expect.arrayContaining(memberProfiles));
});

it("changes the seeds with the commit and their number, but not with uncommitted edits", () => {
  const first = deriveFirstSeed("abc", 50);
  expect(deriveFirstSeed("abc-dirty", 50)).toBe(first);
  expect(deriveFirstSeed("abd", 50)).not.toBe(first);
  expect(deriveFirstSeed("abc", 500)).not.toBe(first);
});

it("ignores a repository around a directory that has no .git", () => {
  expect(getCommit(import.meta.dirname)).toBe("unknown");
});

it("reports an unknown commit if git is not installed", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("PATH", import.meta.dirname);
  expect(getCommit(repositoryRoot)).toBe("unknown");
});
