import { expect, test, vi } from "vitest";
import { isAlive, ownIdentity } from "../src/file-system/process-identity.js";

const outOfDescriptors = vi.hoisted(() => ({ now: false }));
vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  const readFileSync = (path: string, encoding: "utf8"): string => {
    if (outOfDescriptors.now && path.includes("/task/"))
      throw Object.assign(new Error("EMFILE"), { code: "EMFILE" });
    return fs.readFileSync(path, encoding);
  };
  return { ...fs, readFileSync };
});

test("treats an owner as alive when reading its thread fails with EMFILE", () => {
  const owner = ownIdentity();
  outOfDescriptors.now = true;
  expect(isAlive(owner)).toBe(true);
});
