import { mkdtemp, readdir, readFile, rm, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSimulation } from "@octopii/testing";
import { afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { openWalrus, prepareWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { payload } from "./support/model.ts";
import { snapshotDirectory, snapshotSimulatedDirectory } from "./support/snapshot.ts";

const segment = "0000000000000001.wal";
const otherLogId = "00112233445566778899aabbccddeeff";

let root: string;
beforeAll(prepareWalrus);
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "octopii-walrus-"));
});
afterEach(async () => {
  await rm(root, { recursive: true, force: true });
});

function wrongLog(
  directory: string,
  expected: string,
  found: string | null,
): Record<string, unknown> {
  const fact =
    found === null
      ? `There is no log in ${directory}, but`
      : `The log in ${directory} is ${found}, but`;
  const details = { directory, expected, found };
  return {
    code: "OCTOPII_WALRUS_WRONG_LOG",
    outcome: "failed",
    details,
    message: expect.stringContaining(`${fact} log ${expected} was expected`),
  };
}

/** Creates a closed log with one entry and returns its ID. */
async function makeLog(directory: string): Promise<string> {
  const log = await openWalrus({ directory });
  await log.append("a", payload("1"));
  await log.close();
  return log.status().logId;
}

test("keeps its ID and opens with a matching expectedLogId", async () => {
  const directory = join(root, "log");
  const id = await makeLog(directory);
  expect(id).toMatch(/^[0-9a-f]{32}$/);
  expect((await readFile(`${directory}/${segment}`)).subarray(24, 40).toString("hex")).toBe(id);
  for (let round = 0; round < 2; round++) {
    const log = await openWalrus({ directory, expectedLogId: id });
    expect(log.status()).toMatchObject({ logId: id, state: "open" });
    await log.close();
  }
  expect(await makeLog(join(root, "other"))).not.toBe(id);
});

test("rejects an unexpected log, closed or not, and leaves it unchanged", async () => {
  const directory = join(root, "log");
  const id = await makeLog(directory);
  await writeFile(`${directory}/0000000000000002.wal.tmp`, "half a segment");
  for (const closed of [true, false]) {
    if (!closed) {
      await unlink(`${directory}/closed.mark`);
      await writeFile(`${directory}/${segment}`, "torn", { flag: "a" });
    }
    const before = await snapshotDirectory(root);
    await expect(openWalrus({ directory, expectedLogId: otherLogId })).rejects.toMatchObject(
      wrongLog(directory, otherLogId, id),
    );
    expect(await snapshotDirectory(root)).toEqual(before);
  }
  const log = await openWalrus({ directory, expectedLogId: id });
  expect(log.status().recovery).toMatchObject({ clean: false, tornBytes: 4 });
  await log.close();
});

test("creates neither log nor directory when the expected log is absent", async () => {
  const foreign = join(root, "foreign");
  await makeLog(foreign);
  await unlink(`${foreign}/${segment}`);
  await unlink(`${foreign}/closed.mark`);
  await writeFile(`${foreign}/${segment}.tmp`, "half a segment");
  await writeFile(`${foreign}/notes.txt`, "not ours");
  const before = await snapshotDirectory(root);
  for (const directory of [root, foreign, join(root, "missing"), join(root, "missing/deeper")]) {
    await expect(openWalrus({ directory, expectedLogId: otherLogId })).rejects.toMatchObject(
      wrongLog(directory, otherLogId, null),
    );
    expect(await snapshotDirectory(root)).toEqual(before);
  }
});

test("reports corruption before checking expectedLogId", async () => {
  const directory = join(root, "log");
  await makeLog(directory);
  await unlink(`${directory}/${segment}`);
  await expect(openWalrus({ directory, expectedLogId: otherLogId })).rejects.toMatchObject({
    code: "OCTOPII_WALRUS_CORRUPT",
  });
});

test.each(["", "abc", otherLogId.toUpperCase(), `${otherLogId}0`, 7 as unknown as string])(
  "rejects %j as a log ID",
  async (expectedLogId) => {
    const opening = openWalrus({ directory: join(root, "log"), expectedLogId });
    await expect(opening).rejects.toMatchObject({
      code: "OCTOPII_INVALID_ARGUMENT",
      message: expect.stringContaining("expectedLogId"),
    });
    expect(await readdir(root)).toEqual([]);
  },
);

test("changes neither another log nor an empty directory on a simulated disk", async () => {
  const world = createSimulation({ seed: 1 });
  const process = world.process("node");
  const { fileSystem, scheduler, random } = process;
  const open = (directory: string, expectedLogId?: string) =>
    world.runUntilSettled(
      openWalrus({ directory, expectedLogId }, { fileSystem, scheduler, random }),
    );
  const log = await open("data/log");
  const { logId } = log.status();
  await world.runUntilSettled(log.close());
  await world.runUntilSettled(fileSystem.makeDirectory("empty"));
  const before = await snapshotSimulatedDirectory(world, process, "data/log");
  await expect(open("data/log", otherLogId)).rejects.toMatchObject(
    wrongLog("data/log", otherLogId, logId),
  );
  await expect(open("empty", otherLogId)).rejects.toMatchObject(
    wrongLog("empty", otherLogId, null),
  );
  await expect(open("missing", otherLogId)).rejects.toMatchObject(
    wrongLog("missing", otherLogId, null),
  );
  expect(await snapshotSimulatedDirectory(world, process, "data/log")).toEqual(before);
  expect(await snapshotSimulatedDirectory(world, process, "empty")).toEqual({});
  expect(await world.runUntilSettled(fileSystem.readDirectory("."))).toEqual(["data", "empty"]);
  const same = await open("data/log", logId);
  expect(same.status().logId).toBe(logId);
  await world.runUntilSettled(same.close());
});

test("rejects a misspelt option instead of creating a new log", async () => {
  const fileSystem = new CrashDisk();
  const options = { directory: "/log", expectedLogID: "0".repeat(32) };
  await expect(openWalrus(options, { fileSystem })).rejects.toMatchObject({
    code: "OCTOPII_INVALID_ARGUMENT",
    details: { problems: ["expectedLogID is not an option"] },
  });
  expect(fileSystem.files().size).toBe(0);
});
