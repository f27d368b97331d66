import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { loadExample } from "./load-example.ts";

const jobCount = 400;
const kills = 8;

/** Every 25th job always fails, slowly. Every 7th fails at its first attempt in each process. */
const createProgram = (limits: object) => `const retryDelayMs = 5;
  import { writeSync } from "node:fs";
  import { openWalrus } from "@octopii/walrus";
  const log = await openWalrus({ directory: "jobs", retention: "consumed", ...${JSON.stringify(limits)} });
  const deadLetters = await openWalrus({ directory: "dead" });
  const cursor = log.cursor("a", "c");
  const stop = new AbortController();
  const tried = new Set();
  const working = work(cursor, async ({ index }) => {
    await sleep(index % 25 === 0 ? 30 : index % 5);
    const isFirstAttempt = !tried.has(index);
    tried.add(index);
    if (index % 25 === 0 || (index % 7 === 0 && isFirstAttempt)) throw new Error("503");
    writeSync(1, index + (log.status().waitingBytes > 0 ? " full" : " free") + "\\n");
  }, deadLetters, stop.signal);
  for (let next = log.bounds("a").next; next <= ${jobCount}; next += 10) {
    const append = Array.from({ length: 10 }, (_, at) => Buffer.from(String(next + at).padEnd(4096)));
    await log.appendBatch([{ topic: "a", append }]);
  }
  while (cursor.position <= ${jobCount}) await sleep(10);
  stop.abort();
  await working;
  for await (const { payload } of deadLetters.entries("a", 1))
    writeSync(1, Buffer.from(payload).toString().trim() + " dead\\n");
  await Promise.all([log.close(), deadLetters.close()]);`;

it.each([
  ["free", {}],
  ["full", { segmentBytes: 65_536, maxDiskBytes: 262_144, whenFull: "wait" }],
])(
  "the WAL guide's worker skips no job when it is killed with a %s queue",
  { timeout: 120_000 },
  async (state, limits) => {
    const example = loadExample("docs/parts/walrus.md", "// parallel-worker.ts", {
      "const retryDelayMs = 1_000;": createProgram(limits),
    });
    const done = new Set<number>();
    const dead = new Set<number>();
    for (let run = 0; run <= kills; run++) {
      const child = spawn(process.execPath, [example.file], { cwd: example.directory });
      onTestFinished(() => void child.kill("SIGKILL"));
      const closed = once(child, "close");
      let errors = "";
      child.stderr.on("data", (chunk) => {
        errors += chunk;
      });
      for await (const line of createInterface(child.stdout)) {
        const outcome = line.endsWith("dead") ? dead : done;
        outcome.add(Number.parseInt(line, 10));
        if (run < kills && done.size > (run + 1) * 23 && line.endsWith(state))
          child.kill("SIGKILL");
      }
      expect(await closed, errors).toEqual(run < kills ? [null, "SIGKILL"] : [0, null]);
    }

    const all = Array.from({ length: jobCount }, (_, at) => at + 1);
    expect(done).toEqual(new Set(all.filter((index) => index % 25 !== 0)));
    expect(dead).toEqual(new Set(all.filter((index) => index % 25 === 0)));
  },
);
