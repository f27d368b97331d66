import { Writable } from "node:stream";
import { keyValueStore, restoreBackup, verifyBackup } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { deleteBackupHistory, type ReplayOptions, replayBackup } from "../src/index.ts";
import { createBytes, hash, startRestored, withStreams } from "./support/files.ts";
import { start } from "./support/start-cluster.ts";

const mebibyte = 1024 * 1024;

async function startWithFiles(...settings: Parameters<typeof start>) {
  const cluster = await start({ maxLagMs: 200, ...settings[0] }, settings[1], withStreams);
  const { run, world, leader, destination } = cluster;
  const host = world.process("restorer");
  /** The hash of each current file. */
  const expected: Record<string, string> = {};
  const read = (path: string) => host.disk.durableImage().get(path) as Uint8Array;
  const replay = (options: Partial<ReplayOptions> = {}) =>
    run(
      replayBackup(
        { destination },
        "/file",
        { createStateMachine: keyValueStore, ...options },
        host,
      ),
    );
  return {
    ...cluster,
    host,
    expected,
    replay,
    /** Resolves to the index at which the file exists. */
    async put(name: string, size = 100): Promise<number> {
      const bytes = createBytes(`${name} ${size}`, size);
      await run(leader().files.put(name, bytes, { replace: true }));
      expected[name] = hash(bytes);
      return leader().status().appliedIndex;
    },
    async remove(name: string): Promise<void> {
      await run(leader().files.delete(name));
      delete expected[name];
    },
    async restore(options?: Partial<ReplayOptions>) {
      await replay(options);
      return startRestored(read("/file"));
    },
    async getEnd(): Promise<number> {
      return (await cluster.list()).at(-1)?.ranges.at(-1)?.to.index ?? 0;
    },
    /** Makes the uploads of files wait, and returns the function that resumes them. */
    pauseUploads(folder = "/files/"): () => void {
      let resume = (): void => undefined;
      const paused = new Promise<void>((resolve) => {
        resume = resolve;
      });
      destination.before = (operation, name) =>
        operation === "put" && name.includes(folder) ? paused : undefined;
      return resume;
    },
    listCopies: () => run(cluster.leaderProcess().fileSystem.readDirectory("/data/blobs/00")),
    /** Deletes every member's copies while all are down. */
    async loseCopies(): Promise<void> {
      const ids = cluster.nodes.map(({ id }) => id);
      cluster.crash(...ids);
      for (const id of ids)
        cluster.tamper(id, (image) => {
          for (const path of image.keys()) if (/blobs\/.*-/.test(path)) image.delete(path);
        });
      await cluster.start();
      await cluster.elect();
    },
    /** Takes a backup file. `during` runs after its first chunk. */
    async takeBackup(node = leader(), during?: () => Promise<unknown>) {
      const chunks: Uint8Array[] = [];
      const stream = new Writable({
        highWaterMark: 1,
        write(chunk, _encoding, done) {
          if (chunks.push(chunk) > 1 || during === undefined) done();
          else during().then(() => done(), done);
        },
      });
      const info = await run(node.backup(stream));
      return { info, bytes: Buffer.concat(chunks) };
    },
  };
}

describe("a backup file", () => {
  it("restores the files, and the new cluster keeps them beside new ones", async () => {
    const { put, remove, takeBackup, follower, expected } = await startWithFiles();
    for (const size of [0, 1, 256 * 1024 - 1, 256 * 1024, mebibyte + 1])
      await put(`f${size}`, size);
    await put("deleted");
    await remove("deleted");
    const { info, bytes } = await takeBackup(follower());
    expect(info).toMatchObject({ bytes: bytes.length, files: { count: 5, lostCount: 0 } });
    const restored = await startRestored(bytes);
    expect(restored.info).toEqual(info);
    await restored.run(restored.node.files.put("new", createBytes("new", 9)));
    await restored.world.runFor(5_000);
    expect(await restored.readFiles()).toEqual({ ...expected, new: hash(createBytes("new", 9)) });
    expect(restored.node.status().files?.isComplete).toBe(true);
  });

  it("has the files that are deleted while it is read", async () => {
    const { put, takeBackup, leader, sleep, expected, world, listCopies } = await startWithFiles();
    for (const name of ["a", "b", "c", "d"]) await put(name, 300_000);
    const { bytes } = await takeBackup(leader(), async () => {
      for (const name of Object.keys(expected)) await leader().files.delete(name);
      await sleep(10_000);
    });
    expect(await (await startRestored(bytes)).readFiles()).toEqual(expected);
    await world.runFor(5_000);
    expect(await listCopies()).toEqual([]);
  });

  it("is refused if a file is damaged, cut short or followed by other bytes", async () => {
    const { put, takeBackup, host, run } = await startWithFiles();
    await put("a", 1_000);
    const { bytes } = await takeBackup();
    const flip = (at: number) => bytes.map((byte, index) => (index === at ? byte ^ 1 : byte));
    const start = bytes.length - 1_001;
    for (const damaged of [
      flip(start),
      flip(bytes.length - 1),
      bytes.subarray(0, -1),
      bytes.subarray(0, start),
      Buffer.concat([bytes, Buffer.of(0)]),
    ]) {
      host.disk.restore(new Map([["/damaged", damaged]]));
      await expect(run(verifyBackup("/damaged", host))).rejects.toMatchObject({
        code: "OCTOPII_CORE_BACKUP_INVALID",
        message: expect.stringMatching(/its file "a" is unreadable|bytes after its end/),
      });
    }
  });

  it("lists a file that no member has, and restores the others", async () => {
    const { put, takeBackup, loseCopies, expected } = await startWithFiles();
    await put("lost", 500_000);
    await loseCopies();
    await put("next");
    const { info, bytes } = await takeBackup();
    const files = { count: 2, lostCount: 1, lostNames: ["lost"] };
    expect(info).toMatchObject({ bytes: bytes.length, files });
    const restored = await startRestored(bytes);
    expect(restored.info.files).toEqual(files);
    expect(await restored.readFiles()).toEqual({ ...expected, lost: "OCTOPII_CORE_FILE_LOST" });
  });
});

describe("a continuous backup", () => {
  it("restores the files of any moment, under names that reveal nothing", async () => {
    const { put, remove, restore, world, expected, destination } = await startWithFiles();
    await put("empty", 0);
    await put("secret", 2 * mebibyte + 1);
    const revision = await put("replaced");
    const earlier = { ...expected };
    await put("replaced", 200);
    await remove("secret");
    await world.runFor(2_000);
    expect(await (await restore({ revision })).readFiles()).toEqual(earlier);
    expect(await (await restore()).readFiles()).toEqual(expected);
    expect(destination.find("/files/")).toHaveLength(4);
    for (const name of destination.find("/files/"))
      expect(name).toMatch(/^\d+\/files\/\d+-[\da-f]{16}\.\d{5}$/);
  });

  it("passes a put only when its file is uploaded, also after a change of leader", async () => {
    const cluster = await startWithFiles();
    const resume = cluster.pauseUploads();
    const index = await cluster.put("a");
    await cluster.write();
    expect(await cluster.getEnd()).toBe(index - 1);
    await cluster.crashLeader();
    await cluster.write();
    expect(await cluster.getEnd()).toBe(index - 1);
    resume();
    await cluster.world.runFor(2_000);
    expect(await (await cluster.restore()).readFiles()).toEqual(cluster.expected);
  });

  it("passes a snapshot only when its files are uploaded, and deletes them with a history", async () => {
    const cluster = await startWithFiles();
    const { destination, run, leader, world, host } = cluster;
    await cluster.put("a");
    await world.runFor(1_000);
    const [{ history = 0 } = {}] = await cluster.list();
    destination.objects.delete("head");
    await world.runFor(15_000);
    const resume = cluster.pauseUploads();
    const claim = leader().claimBackup({ timeoutMs: 30_000 });
    await world.runFor(5_000);
    expect(destination.find("/snapshots/")).toHaveLength(1);
    resume();
    await run(claim);
    await run(deleteBackupHistory({ destination }, history, host));
    expect(destination.find(`${history}/`)).toEqual([]);
    expect(await (await cluster.restore()).readFiles()).toEqual(cluster.expected);
  });

  it("uploads small files concurrently", async () => {
    const { destination, leader, run, sleep, world, getEnd } = await startWithFiles();
    destination.before = (_, name) => (name.includes("/files/") ? sleep(500) : undefined);
    const names = Array.from({ length: 64 }, (_, at) => `f${at}`);
    await run(Promise.all(names.map((name) => leader().files.put(name, createBytes(name, 10)))));
    await world.runFor(2_000);
    expect(await getEnd()).toBe(leader().status().appliedIndex);
  });

  it("continues a large file at its missing parts after a change of leader", async () => {
    const cluster = await startWithFiles();
    const { destination, world } = cluster;
    destination.before = (_, name) => {
      if (/files.*\.0000[13]$/.test(name)) throw new Error("503 Slow Down");
    };
    await cluster.put("video", 7 * mebibyte);
    await world.runUntil(() => destination.find("/files/").length === 2);
    await cluster.crashLeader();
    destination.before = () => undefined;
    await cluster.write();
    expect(destination.puts.filter((name) => name.includes("/files/"))).toHaveLength(4);
    expect(await (await cluster.restore()).readFiles()).toEqual(cluster.expected);
  });

  it.for(["", "/files/"])("sends few requests while puts to '%s' are refused", async (folder) => {
    const { destination, leader, run, world, getEnd, getAlarms } = await startWithFiles();
    let refused = 0;
    destination.before = (operation, name) => {
      if (!operation.startsWith("put") || !name.includes(folder)) return;
      refused++;
      throw Object.assign(new Error("access denied"), { code: "EACCES" });
    };
    const names = Array.from({ length: 100 }, (_, at) => `f${at}`);
    await run(Promise.all(names.map((name) => leader().files.put(name, createBytes(name, 10)))));
    await world.runFor(20_000);
    refused = 0;
    await world.runFor(30_000);
    expect(refused).toBeLessThan(40);
    expect(getAlarms()).toMatchObject([{ message: expect.stringContaining("access denied") }]);
    destination.before = () => undefined;
    await world.runFor(12_000);
    expect(await getEnd()).toBe(leader().status().appliedIndex);
  });

  it("checks that every part exists without reading one", async () => {
    const { put, world, destination, replay, run, host, getOptions } = await startWithFiles();
    await put("a", 4 * mebibyte + 1);
    await world.runFor(2_000);
    const reads: string[] = [];
    destination.before = (operation, name) => void (operation === "get" && reads.push(name));
    const check = () => replay({ files: "exist" });
    expect((await check()).files).toEqual({ count: 1, lostCount: 0, lostNames: [] });
    await expect(run(restoreBackup("/file", getOptions(1), host))).rejects.toThrow("without its");
    const middle = destination.find("/files/")[1] as string;
    destination.objects.delete(middle);
    await expect(check()).rejects.toThrow('cannot read the file "a"');
    destination.objects.set(middle.replace(/\d+$/, "lost"), Buffer.of());
    expect((await check()).files).toEqual({ count: 1, lostCount: 1, lostNames: ["a"] });
    expect(reads.filter((name) => name.includes("/files/"))).toEqual([]);
  });

  it("keeps a deleted file on the members until it has passed the deletion", async () => {
    const cluster = await startWithFiles();
    const { destination, world } = cluster;
    destination.before = () => Promise.reject(new Error("503 Slow Down"));
    const revision = await cluster.put("brief");
    const earlier = { ...cluster.expected };
    await cluster.remove("brief");
    await world.runFor(10_000);
    await cluster.powerCycle([1, 2, 3]);
    await world.runFor(10_000);
    destination.before = () => undefined;
    await world.runFor(20_000);
    expect(await (await cluster.restore({ revision })).readFiles()).toEqual(earlier);
    expect(await cluster.listCopies()).toEqual([]);
  });

  it("prunes a file once no retained moment has it", async () => {
    const { put, remove, write, destination, restore, expected } = await startWithFiles({
      retentionMs: 20_000,
    });
    await put("kept");
    const revision = await put("deleted");
    const earlier = { ...expected };
    for (let round = 0; round < 3; round++) await write();
    const last = await put("new");
    await remove("deleted");
    for (let round = 0; round < 3; round++) await write();
    const files = await (await restore({ revision: last })).readFiles();
    expect(files).toEqual({ ...earlier, ...expected });
    for (let round = 0; round < 6; round++) await write();
    await expect(restore({ revision })).rejects.toThrow("starts later");
    expect(destination.find("/files/")).toHaveLength(2);
    expect(destination.find(".files")).toHaveLength(destination.find("/snapshots/").length);
    expect(await (await restore()).readFiles()).toEqual(expected);
  });

  it("uploads a file again whose object was deleted", async () => {
    const { put, write, destination, restore, expected } = await startWithFiles({
      retentionMs: 100_000,
    });
    await put("a");
    await write();
    for (const name of destination.find("/files/")) destination.objects.delete(name);
    await write();
    await write();
    expect(await (await restore()).readFiles()).toEqual(expected);
  });

  it("passes a file that no member has, and a restore lists it", async () => {
    const cluster = await startWithFiles();
    cluster.destination.before = () => Promise.reject(new Error("503 Slow Down"));
    // The log would keep a small file.
    await cluster.put("lost", 140_000);
    cluster.crash(1, 2, 3);
    cluster.destination.before = () => undefined;
    await cluster.start();
    await cluster.loseCopies();
    await cluster.put("next");
    await cluster.write();
    expect((await cluster.replay()).files).toEqual({ count: 2, lostCount: 1, lostNames: ["lost"] });
    const files = await (await cluster.restore()).readFiles();
    expect(files).toEqual({ ...cluster.expected, lost: "OCTOPII_CORE_FILE_LOST" });
  });

  it("gives up a deleted file's copy early once the disk is low", async () => {
    const cluster = await startWithFiles({}, { minFreeBytes: mebibyte });
    const { world, leader, listCopies } = cluster;
    cluster.pauseUploads("/log/");
    await cluster.put("a", 2 * mebibyte);
    await cluster.remove("a");
    await world.runFor(5_000);
    expect(await listCopies()).toHaveLength(1);
    cluster.leaderProcess().disk.configure({ capacityBytes: 2.875 * mebibyte });
    await world.runFor(10_000);
    expect(await listCopies()).toEqual([]);
    expect(
      leader()
        .status()
        .alarms.map(({ type }) => type),
    ).not.toContain("diskLow");
  });

  it.for(["missing", "damaged"])("names the last whole moment if a file is %s", async (fault) => {
    const { put, remove, world, destination, restore, replay, expected } = await startWithFiles();
    await put("whole");
    const earlier = { ...expected };
    const brief = await put("brief");
    const index = await put("last");
    await remove("brief");
    await world.runFor(2_000);
    const byIndex = (name: string): number => Number.parseInt(name.split("/")[2] as string, 10);
    const [, briefName = "", lastName = ""] = destination
      .find("/files/")
      .sort((a, b) => byIndex(a) - byIndex(b));
    if (fault === "missing") destination.objects.delete(lastName);
    else destination.objects.set(lastName, new Uint8Array(100));
    await expect(replay()).rejects.toMatchObject({
      code: "OCTOPII_CORE_BACKUP_INVALID",
      message: expect.stringContaining('cannot read the file "last"'),
      details: { lastGood: { revision: index - 1 } },
    });
    destination.objects.delete(briefName);
    await expect(replay()).rejects.toThrow(`The last good moment is revision ${brief - 1} `);
    expect(await (await restore({ revision: brief - 1 })).readFiles()).toEqual(earlier);
  });

  it.for(["missing", "damaged"])("says how to restore without a %s file", async (fault) => {
    const { put, world, destination, restore, replay, expected } = await startWithFiles();
    await put("old");
    await world.runFor(2_000);
    const [part = ""] = destination.find("/files/");
    await put("later");
    await world.runFor(2_000);
    if (fault === "missing") destination.objects.delete(part);
    else destination.objects.set(part, new Uint8Array(100));
    const message = await replay().then(String, String);
    expect(message).toContain(`delete any objects ${part.replace(/\d+$/, "*")}`);
    destination.objects.delete(part);
    destination.objects.set(
      /create the empty object (\S+)\./.exec(message)?.[1] ?? "",
      Buffer.of(),
    );
    const files = await (await restore()).readFiles();
    expect(files).toEqual({ ...expected, old: "OCTOPII_CORE_FILE_LOST" });
  });

  it("reports no moment as restorable whose file is still being uploaded", async () => {
    const { put, world, nodes, now, pauseUploads } = await startWithFiles();
    // The entries that stage and publish a file usually share one sample of the time.
    for (const name of ["a", "b", "c"]) {
      const resume = pauseUploads();
      await put(name, 60_000);
      const putAt = now();
      await world.runFor(2_000);
      for (const node of nodes) expect(node.status().lastBackupAt).toBeLessThanOrEqual(putAt);
      resume();
      await world.runFor(2_030);
      for (const node of nodes) expect(node.status().lastBackupAt).toBeGreaterThan(putAt);
    }
  });

  it("replays without the files, but restores no such result", async () => {
    const { put, world, destination, replay, run, host, getOptions } = await startWithFiles();
    await put("a");
    await world.runFor(2_000);
    for (const name of destination.find("/files/")) destination.objects.delete(name);
    await replay({ files: false });
    await expect(run(restoreBackup("/file", getOptions(1), host))).rejects.toThrow(
      "it was written without its replicated files",
    );
  });
});
