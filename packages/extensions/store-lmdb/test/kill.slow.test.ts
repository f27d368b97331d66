import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished } from "vitest";

const resolve = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

it("loses nothing and applies nothing twice across kill -9", { timeout: 120_000 }, async () => {
  const root = mkdtempSync(join(tmpdir(), "octopii-lmdb-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  let acknowledged = 0;
  for (let round = 0; round < 4; round++) {
    const args = [resolve("counting-node.ts"), join(root, "data"), String(await reservePort())];
    const child = spawn(process.execPath, ["--conditions=octopii-source", ...args], {
      cwd: root,
      stdio: ["ignore", "pipe", "inherit"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    const exited = once(child, "exit");
    const killAfter = 30 + Math.floor(Math.random() * 100);
    const lines: string[] = [];
    for await (const line of createInterface({ input: child.stdout }))
      if (lines.push(line) === killAfter) child.kill("SIGKILL");
    expect((await exited)[1]).toBe("SIGKILL");
    const { count, rows } = JSON.parse(lines[0] as string);
    // At most one command was in flight.
    expect([acknowledged, acknowledged + 1]).toContain(count);
    expect(rows).toBe(count);
    expect(lines.slice(1).map(Number)).toEqual(lines.slice(1).map((_, i) => count + i + 1));
    acknowledged = count + lines.length - 1;
  }
  expect(existsSync(join(root, "data/state/data.mdb"))).toBe(true);
});
