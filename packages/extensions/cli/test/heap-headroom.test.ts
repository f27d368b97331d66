import { expect, it } from "vitest";
import { getGrowingPercent } from "../src/node/heap-headroom.js";

it("lets a small heap grow by 64 to 128 MiB, and leaves a large one to V8", () => {
  for (let mebibytes = 5; mebibytes <= 128; mebibytes++) {
    const growth = (mebibytes * getGrowingPercent(mebibytes * 2 ** 20)) / 100;
    expect(growth).toBeGreaterThan(64);
    expect(growth).toBeLessThanOrEqual(128);
  }
  expect(getGrowingPercent(129 * 2 ** 20)).toBe(0);
});
