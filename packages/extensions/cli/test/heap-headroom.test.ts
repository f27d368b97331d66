import { expect, it } from "vitest";
import { getGrowingPercent } from "../src/node/heap-headroom.ts";

it("lets a small heap grow by 64 to 128 MiB, and leaves a large one to V8", () => {
  for (let mebibytes = 5; mebibytes <= 128; mebibytes++) {
    const growth = (mebibytes * getGrowingPercent(mebibytes * 2 ** 20, 2 ** 30)) / 100;
    expect(growth).toBeGreaterThan(64);
    expect(growth).toBeLessThanOrEqual(128);
  }
  expect(getGrowingPercent(129 * 2 ** 20, 2 ** 40)).toBe(0);
});

it("uses at most a quarter of a small memory limit", () => {
  expect(getGrowingPercent(20 * 2 ** 20, 256 * 2 ** 20)).toBe(300);
  expect(getGrowingPercent(40 * 2 ** 20, 128 * 2 ** 20)).toBe(0);
});
