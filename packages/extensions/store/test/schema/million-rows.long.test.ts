import { monitorEventLoopDelay } from "node:perf_hooks";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it, vi } from "vitest";
import { z } from "zod";
import { defineStore, memoryEngine, startNode, table } from "../../src/index.ts";

const rowCount = Number(process.env.MIGRATION_ROWS ?? 1_000_000);
const batchRows = 1_000;
const schema = z.object({ email: z.string(), plan: z.string().default("free") });

function readCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

const first = defineStore({
  name: "app",
  tables: { users: table<object, number>() },
  commands: {
    // One row in ten lacks the default.
    seed({ db }, start: number) {
      for (let key = start; key < start + batchRows; key++)
        db.users.set(key, { email: `${key}@example.com`, ...(key % 10 > 0 && { plan: "pro" }) });
    },
  },
});

it("brings a million rows to from in short turns", { timeout: 900_000 }, async () => {
  const directory = createTestDirectory();
  {
    await using node = await startNode(first, { directory });
    for (let start = 0; start < rowCount; start += batchRows) await node.commands.seed(start);
  }

  const engine = memoryEngine();
  const delays = monitorEventLoopDelay({ resolution: 1 });
  const { promise: prepared, resolve } = Promise.withResolvers<number>();
  let [startedAt, writtenRows] = [0, 0];
  // On a busy machine, the delays include other processes. The thread's CPU time does not.
  let [longestCpuMs, lastCpuMs] = [0, 0];
  let sampler: NodeJS.Timeout | undefined;
  const sample = (): void => {
    const cpuMs = readCpuMs();
    longestCpuMs = Math.max(longestCpuMs, cpuMs - lastCpuMs);
    lastCpuMs = cpuMs;
  };
  const put = engine.put.bind(engine);
  engine.put = (key, value) => {
    if (startedAt > 0 && key.startsWith("users\0")) writtenRows++;
    put(key, value);
  };
  const info = (_fields: object, message: string): void => {
    if (message !== "Migration started" || startedAt > 0) return;
    startedAt = performance.now();
    delays.enable();
    lastCpuMs = readCpuMs();
    sampler = setInterval(sample, 1);
  };
  const logger = { trace: vi.fn(), debug: vi.fn(), info, warn: vi.fn(), error: vi.fn() };
  const users = table<z.infer<typeof schema>, number>(schema).unique("email", ["email"]);
  const second = defineStore({
    name: "app",
    version: 2,
    tables: { users },
    migrations: {
      2: {
        from: { users },
        step({ db }) {
          delays.disable();
          clearInterval(sampler);
          resolve(db.users.by.email.find([`${rowCount - 1}@example.com`])?.key ?? -1);
        },
      },
    },
  });
  await using _ = await startNode(second, { directory, engine }, { logger });
  expect(await prepared).toBe(rowCount - 1);

  const longestTurnMs = delays.max / 1e6;
  const durationMs = performance.now() - startedAt;
  console.log({ rowCount, writtenRows, longestCpuMs, longestTurnMs, durationMs });
  expect(writtenRows).toBe(rowCount / 10);
  expect(longestCpuMs).toBeLessThan(100);
});
