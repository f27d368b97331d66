import { expect, it } from "vitest";
import { getNodeRelease } from "../src/version.ts";

it("orders the releases of octopii node by version", () => {
  const versions = ["0.0.0", "0.0.9", "0.0.10", "0.1.0-rc.1", "0.10.0", "1.0.0"];
  const releases = versions.map(getNodeRelease);
  for (const [index, release] of releases.entries()) {
    expect(Number.isSafeInteger(release)).toBe(true);
    expect(release).toBeGreaterThan(releases[index - 1] ?? 0);
  }
});
