import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { PassThrough, Writable } from "node:stream";
import { openWalrus } from "@octopii/walrus";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { run } from "../src/program.ts";
import type { Io } from "../src/terminal/output.ts";
import { octopii } from "./support/in-process.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-wal-`);
  const log = await openWalrus({ directory, segmentBytes: 4096 });
  for (let at = 0; at < 12; at++) await log.append("jobs", new Uint8Array(900).fill(at));
  await log.cursor("jobs", "worker", { mode: "at-most-once" }).consume({ maxEntries: 3 });
  await log.close();
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

const segment = (number: number): string => `${directory}/${String(number).padStart(16, "0")}.wal`;

async function flipByte(number: number, at: number): Promise<void> {
  const bytes = await readFile(segment(number));
  bytes[at] = (bytes[at] ?? 0) ^ 0xff;
  await writeFile(segment(number), bytes);
}

describe("octopii wal", () => {
  it("info lists segments, topics and cursors as text or JSON, and changes nothing", async () => {
    const before = await readdir(directory);
    const words = await octopii("wal", "info", directory);
    expect(words.code).toBe(0);
    expect(words.stdout).toMatch(/format 2, closed cleanly/);
    expect(words.stdout).toMatch(/topic "jobs": 12 entries, \[1, 13\), "worker" at 4/);
    const json = JSON.parse((await octopii("wal", "info", directory, "--json")).stdout) as Record<
      string,
      unknown
    >;
    expect(json).toMatchObject({
      clean: true,
      topics: [{ name: "jobs", first: 1, next: 13, cursors: { worker: 4 } }],
    });
    expect(await readdir(directory)).toEqual(before);
  });

  it("dump prints every record", async () => {
    const lines = (await octopii("wal", "dump", directory, "--json")).stdout
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    expect(lines.filter(({ type }) => type === "append").map(({ index }) => index)).toEqual(
      Array.from({ length: 12 }, (_, at) => at + 1),
    );
    expect(
      lines.filter(({ type, frame }) => type === "cursor" && frame === "commit"),
    ).toMatchObject([{ topic: "jobs", index: 4, cursor: "worker" }]);
    const words = (await octopii("wal", "dump", directory)).stdout;
    expect(words).toMatch(/^1:\d+ append "jobs" 1 900 bytes$/m);
    expect(words).toMatch(/^\d+:\d+ cursor "jobs" 4 "worker"$/m);
  });

  it("verify and dump print progress to stderr for a large log", async () => {
    const log = await openWalrus({ directory, sync: "never" });
    const payload = new Uint8Array(16 * 1024 * 1024);
    for (let at = 0; at < 17; at++) await log.append("long", payload);
    await log.close();
    for (const action of ["verify", "dump"])
      expect((await octopii("wal", action, directory)).stderr).toMatch(/^\d+ % of \d+ bytes\n$/);
  });

  it("verify finds corruption in a sealed segment; repair drops it and reports losses", async () => {
    expect((await octopii("wal", "verify", directory)).stdout).toMatch(/^intact: \d+ records/);
    await flipByte(2, 600);
    const corrupt = await octopii("wal", "verify", directory, "--json");
    expect(corrupt.code).toBe(1);
    expect(JSON.parse(corrupt.stdout)).toMatchObject({
      valid: false,
      problem: { code: "OCTOPII_WALRUS_CORRUPT", file: segment(2) },
    });
    expect((await octopii("wal", "dump", directory)).code).toBe(1);
    expect((await octopii("wal", "repair", directory, "--dry-run")).stdout).toMatch(
      /lost: entries 5 .*dry run/s,
    );
    const repaired = await octopii("wal", "repair", directory);
    expect(repaired.code).toBe(0);
    expect(repaired.stdout).toMatch(/^lost: entries 5 to 5 of topic "jobs"$/m);
    expect(repaired.stdout).toContain(
      'moved: entries 1 to 4 of topic "jobs" to topic "jobs.salvaged-1"\n',
    );
    expect(repaired.stdout).toMatch(
      /^The log has a new ID, [0-9a-f]{32}, .*cluster member, that node quarantines it .*"octopii recover"\.$/m,
    );
    expect(repaired.stdout).toMatch(/repair-backup-1\.$/m);
    expect((await octopii("wal", "verify", directory)).code).toBe(0);
    expect((await octopii("wal", "repair", directory)).stdout).toMatch(
      /^The log is intact; nothing was changed\.$/m,
    );
    expect(repaired.stdout).toMatch(/^suspect: topic "jobs".*--accept-loss/ms);
    expect((await octopii("wal", "repair", directory, "--accept-loss")).stdout).toContain(
      "accepted",
    );
    const log = await openWalrus({ directory });
    expect(log.bounds("jobs")).toEqual({ first: 6, next: 13 });
    expect(await log.read("jobs", 6)).toHaveLength(7);
    await log.close();
  });

  it("repair rebuilds a corrupt index without losing data", async () => {
    const size = (await readFile(segment(1))).length;
    await flipByte(1, size - 30);
    expect((await octopii("wal", "info", directory)).code).toBe(1);
    const report = JSON.parse(
      (await octopii("wal", "repair", directory, "--json")).stdout,
    ) as Record<string, unknown>;
    expect(report).toMatchObject({ changed: true, lost: [], newLogId: null });
    expect((await octopii("wal", "info", directory)).stdout).toMatch(/12 entries/);
  });

  it("rejects repairing a log in use, and reports a missing log", async () => {
    const log = await openWalrus({ directory });
    const rejected = await octopii("wal", "repair", directory);
    expect(rejected.code).toBe(2);
    expect(rejected.stderr).toMatch(/in use/);
    await log.close();
    const empty = `${directory}/empty`;
    await mkdir(empty);
    expect(await octopii("wal", "info", empty)).toMatchObject({
      code: 1,
      stderr: `octopii: No log found in ${empty}.\n`,
    });
    for (const action of ["dump", "repair"]) {
      expect(await octopii("wal", action, empty)).toMatchObject({
        code: 1,
        stdout: "",
        stderr: `octopii: No log found in ${empty}.\n`,
      });
    }
    const nowhere = await octopii("wal", "verify", `${directory}/nowhere`);
    expect(nowhere).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(
        `${directory}/nowhere does not exist. Check the path. Cause: ENOENT`,
      ),
    });
  });
});

const failure = (code: string): Error => Object.assign(new Error(code), { code });
const failing = (code: string): Writable =>
  new Writable({ write: (_, __, done) => done(failure(code)) });

describe("octopii wal dump", () => {
  const dumpTo = (stdout: Writable): Promise<number> =>
    run(["wal", "dump", directory], {
      stdout,
      stderr: new PassThrough(),
      env: {},
    } as unknown as Io);

  it("applies back-pressure for a slow reader", async () => {
    let [text, mostWaiting] = ["", 0];
    const stdout = new Writable({
      highWaterMark: 1,
      write(line: Buffer, _, done) {
        text += line.toString();
        mostWaiting = Math.max(mostWaiting, this.writableLength);
        setImmediate(done);
      },
    });
    expect(await dumpTo(stdout)).toBe(0);
    // A commit produces at most two lines.
    expect(mostWaiting).toBeLessThan(70);
    expect(text).toBe((await octopii("wal", "dump", directory)).stdout);
  });

  it("stops reading when the pipe is closed", async () => {
    await flipByte(3, 1000);
    expect(await dumpTo(failing("EPIPE"))).toBe(0);
  });

  it("fails if stdout cannot be written", async () => {
    expect(await dumpTo(failing("ENOSPC"))).toBe(1);
  });
});
