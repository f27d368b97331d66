import { mkdtemp, readdir, rm, stat, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { describeLog, payload } from "./support/model.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "octopii-walrus-"));
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

test("creates, writes, closes, reopens and reads a log in a new directory", async () => {
  const options = { directory: `${directory}/not/there/yet`, segmentBytes: 4096 };
  const log = await openWalrus(options);
  await Promise.all(
    Array.from({ length: 200 }, (_, at) => log.append(`topic ${at % 3}`, payload(`${at}`, at * 5))),
  );
  await log.append("long", new Uint8Array(200_000).fill(3));
  await log.truncateFront("topic 0", 20);
  await log.truncateBack("topic 1", 30);
  const before = await describeLog(log);
  await expect(openWalrus(options)).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_LOCKED",
    message: expect.stringContaining(`${process.pid}`),
  });
  await log.close();
  expect((await readdir(options.directory)).filter((name) => !name.endsWith(".wal"))).toEqual([
    "closed.mark",
  ]);
  const reopened = await openWalrus(options);
  expect(await describeLog(reopened)).toBe(before);
  expect(reopened.status().recovery).toMatchObject({ clean: true, tornBytes: 0 });
  await reopened.close();
});

test("reopens a log that crashed before its first append", async () => {
  await (await openWalrus({ directory })).close();
  await rm(`${directory}/closed.mark`);
  const log = await openWalrus({ directory });
  await log.append("a", payload("1"));
  expect(log.count("a")).toBe(1);
  await log.close();
});

test("rejects a truncated closed log, leaving its files unchanged and no lock", async () => {
  const log = await openWalrus({ directory });
  await log.append("a", payload("1"));
  await log.close();
  const path = `${directory}/0000000000000001.wal`;
  await truncate(path, (await stat(path)).size - 1);
  const names = await readdir(directory);
  await expect(openWalrus({ directory })).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_CORRUPT",
    details: { file: path },
  });
  expect(await readdir(directory)).toEqual(names);
});
