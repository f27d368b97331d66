import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

const path = (name: string) => fileURLToPath(new URL(name, import.meta.url));

it("runs as its README describes", async ({ skip }) => {
  const lacksSqlite = !("backup" in (process.getBuiltinModule("node:sqlite") ?? {}));
  skip(lacksSqlite, "the SQLite example needs Node.js 22.16 or newer");
  const [basePort] = await reservePorts(4);
  const env = { ...process.env, BASE_PORT: String(basePort) };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", import.meta.resolve("tsx"), path("../src/smoke.ts")],
    { env },
  );
  expect(stdout).toContain("three replicas hold the same balance");
  // The README must show the actual output.
  const [, shown = ""] =
    /```text\n([\s\S]*?)```/.exec(readFileSync(path("../README.md"), "utf8")) ?? [];
  expect(shown).not.toBe("");
  expect(stdout).toContain(shown);
});
