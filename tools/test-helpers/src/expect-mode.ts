import { statSync } from "node:fs";
import { expect } from "vitest";

/** Expects a file to have these POSIX permissions. Windows has none, so it only has to exist. */
export function expectMode(path: string, mode: number): void {
  const actual = statSync(path).mode & 0o777;
  if (process.platform !== "win32") expect(actual.toString(8), path).toBe(mode.toString(8));
}
