import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { build } from "tsup";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { verifyWalrus } from "../src/tools/index.ts";
import { seededRandom } from "./support/crash-disk.ts";
import { createEntry } from "./support/writer-entries.ts";

const kills = process.env.OCTOPII_TEST_LONG === "1" ? 1000 : 50;

/**
 * The directory of the bundled writer program. Transpiling on each start would take longer than the
 * writes.
 */
let programs: string;
beforeAll(async () => {
  programs = await mkdtemp(`${tmpdir()}/octopii-writer-`);
  await build({
    config: false,
    entry: [fileURLToPath(new URL("./support/child/writer.ts", import.meta.url))],
    esbuildOptions(options) {
      options.conditions = ["octopii-source"];
    },
    outDir: programs,
    outExtension: () => ({ js: ".mjs" }),
    format: "esm",
    target: "node26",
    noExternal: [/.*/],
    silent: true,
  });
});
afterAll(() => rm(programs, { recursive: true }));

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

/** What a writer process reported before it died. */
interface Acknowledged {
  readonly next: Map<string, number>;
  readonly first: Map<string, number>;
  tornBytes: number;
}

/**
 * Runs a writer and kills it after `lines` lines of output, unless the command prefix `before`
 * kills it first. Returns what it reported.
 */
async function writeAndKill(lines: number, before: readonly string[] = []): Promise<Acknowledged> {
  const [program = "", ...args] = [
    ...before,
    process.execPath,
    `${programs}/writer.mjs`,
    directory,
  ];
  const child: ChildProcess = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
  const reported: Acknowledged = { next: new Map(), first: new Map(), tornBytes: 0 };
  const exited = once(child, "exit");
  if (child.stdout === null) throw new Error("no standard output");
  let left = lines;
  for await (const line of createInterface({ input: child.stdout })) {
    const [, topic, front, index] = /^(topic \d) (front )?(\d+)$/.exec(line) ?? [];
    if (topic !== undefined && front !== undefined) reported.first.set(topic, Number(index));
    else if (topic !== undefined) reported.next.set(topic, Number(index) + 1);
    else reported.tornBytes = Number(/^ready (\d+)$/.exec(line)?.[1]);
    if (--left === 0) child.kill("SIGKILL");
  }
  expect((await exited)[1]).toBe("SIGKILL");
  return reported;
}

/** The acknowledged entries of all writers so far. */
class AcknowledgedEntries {
  readonly #next = new Map<string, number>();

  get entries(): number {
    return [...this.#next.values()].reduce((sum, end) => sum + end, 0);
  }

  /** Checks the log against a writer's report. Leaves it closed, or as if killed. */
  async check(reported: Acknowledged, close: boolean): Promise<void> {
    const log = await openWalrus({ directory });
    for (const [topic, acknowledged] of reported.next) this.#next.set(topic, acknowledged);
    for (const [topic, acknowledged] of this.#next) {
      const bounds = log.bounds(topic);
      expect(bounds.next, topic).toBeGreaterThanOrEqual(acknowledged);
      expect(bounds.next, "each writer has at most one unacknowledged append").toBeLessThanOrEqual(
        acknowledged + 1,
      );
      expect(bounds.first).toBeGreaterThanOrEqual(reported.first.get(topic) ?? 1);
      let due = bounds.first;
      for await (const { index, payload: found } of log.entries(topic, bounds.first)) {
        if (index !== due++ || Buffer.compare(found, createEntry(topic, index)) !== 0)
          expect.fail(`entry ${index} of ${topic}`);
      }
      expect(due).toBe(bounds.next);
      this.#next.set(topic, bounds.next);
    }
    await log.close();
    // Without the marker, the next writer recovers as after a crash.
    if (!close) await rm(`${directory}/closed.mark`);
  }
}

test(`loses nothing acknowledged when a writer is killed ${kills} times`, {
  timeout: 3_600_000,
}, async () => {
  const promised = new AcknowledgedEntries();
  const random = seededRandom(3);
  const long = [1, 700, 2500, 2501, 3333];
  for (let kill = 0; kill < kills; kill++) {
    const reported = await writeAndKill(long[kill] ?? 1 + Math.floor(random() * 400));
    await promised.check(reported, kill % 2 === 0);
  }
  expect((await verifyWalrus(directory)).problem).toBe(null);
  expect(promised.entries).toBeGreaterThan(8000);
});

/** Returns why strace is unusable here, or null. */
function tracerProblem(): string | null {
  const { error, status, stderr } = spawnSync("strace", ["-o", "/dev/null", "true"], {
    encoding: "utf8",
  });
  return error !== undefined ? error.message : status === 0 ? null : stderr;
}

test("loses nothing acknowledged when a writer is killed at its n-th write", {
  timeout: 300_000,
}, async () => {
  const problem = tracerProblem();
  // Without strace this test checks nothing, so say so.
  if (problem !== null)
    process.stderr.write(
      `Skipped killing a writer at its n-th write, because strace is unavailable: ${problem}\n`,
    );
  const promised = new AcknowledgedEntries();
  for (const nth of problem === null ? [1, 2, 9, 40, 133] : []) {
    const inject = [
      "strace",
      "-f",
      "-qq",
      "-o",
      "/dev/null",
      "-e",
      "trace=pwrite64,pwritev",
      "-e",
      `inject=pwrite64,pwritev:signal=SIGKILL:when=${nth}`,
    ];
    await promised.check(await writeAndKill(Number.POSITIVE_INFINITY, inject), true);
  }
  expect(promised.entries === 0).toBe(problem !== null);
});
