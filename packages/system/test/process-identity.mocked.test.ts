import { expect, test, vi } from "vitest";
import { isAlive, ownIdentity } from "../src/file-system/process-identity.js";

const short = vi.hoisted(() => ({ now: false }));
vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  const readFileSync = (path: string, encoding: "utf8"): string => {
    if (short.now && path.includes("/task/"))
      throw Object.assign(new Error("EMFILE"), { code: "EMFILE" });
    return fs.readFileSync(path, encoding);
  };
  return { ...fs, readFileSync };
});

test("an owner whose thread cannot be looked at, for want of a descriptor, is alive", () => {
  const owner = ownIdentity();
  short.now = true;
  expect(isAlive(owner)).toBe(true);
});
