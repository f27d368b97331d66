import { members } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { CopyReader } from "../../src/files/keeper/copy-reader.ts";
import { restoreBackup, verifyBackup } from "../../src/index.ts";
import { copyMethod, packsMethod } from "../../src/protocol/file-methods.ts";
import { createContent, readAll, sha256, startFiles } from "./support.ts";

/** More than one request of a member names. */
const count = 1_200;
const numbers = Array.from({ length: count }, (_, at) => at);
/** As with uploads, the order of the names is unrelated to that of the puts. */
const getName = (at: number): string => sha256(Buffer.from(String(at))).slice(0, 12);
const getContent = (at: number): Buffer => createContent(at % 100 === 0 ? 0 : 2_000 + at, at);

/** Starts a cluster whose small files are only in packs. */
async function startWithPacks(size = 3) {
  const cluster = await startFiles({ size, options: { trailingEntries: 0 } });
  const { run, world, node, leader, getProcess, listCopies, settle } = cluster;
  await world.runFor(1_500);
  for (let from = 0; from < count; from += 200) {
    const put = (at: number) => leader().files.put(getName(at), getContent(at));
    await run(Promise.all(numbers.slice(from, from + 200).map(put)));
  }
  await settle();
  await run(Promise.all(cluster.nodes.map((one) => one.snapshot())));
  return {
    ...cluster,
    listPacks: (id: number) => listCopies(id).filter((path) => path.endsWith(".pack")),
    /** Returns the packs that some nodes open from now on, as `ID:PATH`. */
    watchPacks(...ids: number[]): string[] {
      const opened: string[] = [];
      for (const id of ids) {
        const { fileSystem } = getProcess(id);
        const open = fileSystem.open.bind(fileSystem);
        vi.spyOn(fileSystem, "open").mockImplementation((path, options) => {
          if (path.endsWith(".pack")) opened.push(`${id}:${path}`);
          return open(path, options);
        });
      }
      return opened;
    },
    async refill(id: number): Promise<void> {
      cluster.wipe(id);
      await cluster.start(id);
      await world.runUntil(() => node(id).status().files?.count === count);
      await settle();
    },
    /** Reads every file from a node that cannot reach another. */
    async expectFiles(id: number): Promise<void> {
      world.network.isolate(`n${id}`);
      const read = (at: number) => readAll(node(id).files, getName(at), { consistency: "stale" });
      const contents = await run(Promise.all(numbers.map(read)));
      expect(contents.map(sha256)).toEqual(numbers.map(getContent).map(sha256));
    },
  };
}

/** Counts the members' streams. They call `sentMethod` in place of `packsMethod`. */
function countStreams(sentMethod = packsMethod) {
  const { stream } = CopyReader.prototype;
  const spy = vi.spyOn(CopyReader.prototype, "stream");
  spy.mockImplementation(function (this: CopyReader, member, method, ...rest) {
    const sent = method.name === packsMethod.name ? (sentMethod as typeof method) : method;
    return stream.call(this, member, sent, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  return (method: object) => spy.mock.calls.filter((call) => call[1] === method).length;
}

it("sends each pack once to an empty member, which stores packs", async () => {
  const { listPacks, listCopies, watchPacks, refill, expectFiles } = await startWithPacks();
  const [opened, countCalls] = [watchPacks(1, 2), countStreams()];
  await refill(3);
  expect(opened).toEqual([...new Set(opened)]);
  expect(opened).toEqual(expect.arrayContaining(listPacks(1).map((path) => `1:${path}`)));
  expect(countCalls(packsMethod)).toBeLessThanOrEqual(2);
  expect(countCalls(copyMethod)).toBeLessThan(20);
  expect(listCopies(3).length).toBeLessThan(count / 20);
  await expectFiles(3);
});

it("sends the copies of files that were put alone together, too", async () => {
  const cluster = await startFiles({ options: { trailingEntries: 0 } });
  const { run, world, node, leader, listCopies, settle } = cluster;
  const some = numbers.slice(0, 40);
  for (const at of some) {
    await run(leader().files.put(getName(at), getContent(at)));
    await settle();
  }
  await run(Promise.all(cluster.nodes.map((one) => one.snapshot())));
  const countCalls = countStreams();
  cluster.wipe(3);
  await cluster.start(3);
  await world.runUntil(() => node(3).status().files?.count === some.length);
  await settle();
  expect([countCalls(packsMethod), countCalls(copyMethod)]).toEqual([1, 0]);
  expect([listCopies(1).length, listCopies(3).length]).toEqual([some.length, 1]);
  world.network.isolate("n3");
  const read = (at: number) => readAll(node(3).files, getName(at), { consistency: "stale" });
  expect(await run(Promise.all(some.map(read)))).toEqual(some.map(getContent));
});

it("fetches the files one by one from members whose release cannot send packs", async () => {
  const { refill, expectFiles } = await startWithPacks();
  const countCalls = countStreams({ ...packsMethod, name: "octopii.unknown" });
  await refill(3);
  expect(countCalls(packsMethod)).toBeLessThanOrEqual(4);
  expect(countCalls(copyMethod)).toBeGreaterThan(0.9 * count);
  await expectFiles(3);
});

it("takes a file that is damaged in one member's pack from another member", async () => {
  const { getProcess, listPacks, refill, expectFiles } = await startWithPacks();
  for (const path of listPacks(1)) getProcess(1).disk.flipByte(path, 9_000);
  await refill(3);
  await expectFiles(3);
});

it("opens each pack once for a backup, and restores packs", async () => {
  const cluster = await startWithPacks(1);
  const { run, node, getProcess, listPacks, watchPacks } = cluster;
  const large = createContent(700_000);
  await run(node(1).files.put("8-between", large));
  const opened = watchPacks(1);
  const { files } = await run(node(1).backup("/all.backup"));
  expect(files).toMatchObject({ count: count + 1, lostCount: 0 });
  expect(opened).toHaveLength(listPacks(1).length);

  cluster.crash(1);
  const process = getProcess(1).restart();
  const options = { ...cluster.getOptions(1), members: members.slice(0, 1), directory: "/new" };
  await run(restoreBackup("/all.backup", options, process));
  cluster.crash(1);
  const restored = [...cluster.image(1).keys()].filter((path) => /^\/new\/blobs\/.+\//.test(path));
  expect(restored.length).toBeLessThan(count / 20);
  await cluster.startNode(1, { options });
  await cluster.expectFiles(1);
  expect(sha256(await run(readAll(node(1).files, "8-between")))).toBe(sha256(large));
});

it("backs up a damaged member of a pack from another node, or lists it as lost", async () => {
  const { run, node, getProcess, listPacks, image } = await startWithPacks();
  const damage = (id: number, at: number): void => {
    for (const path of listPacks(id)) {
      const offset = Buffer.from(image(id).get(path) ?? []).indexOf(getContent(at));
      if (offset >= 0) getProcess(id).disk.flipByte(path, offset);
    }
  };
  damage(1, 7);
  for (const id of [1, 2, 3]) damage(id, 8);
  const lost = { count, lostCount: 1, lostNames: [getName(8)] };
  expect((await run(node(1).backup("/all.backup"))).files).toEqual(lost);
  expect((await run(verifyBackup("/all.backup", getProcess(1)))).files).toEqual(lost);
});

it("sends a client a backup whose chunks exceed maxEntryBytes", async () => {
  const options = { maxEntryBytes: 16_384 };
  const { run, node, connect, settle } = await startFiles({ size: 1, options });
  const sizes = [...numbers.slice(0, 40).map(() => 8_000), 300_000];
  await run(
    Promise.all(sizes.map((size, at) => node(1).files.put(getName(at), createContent(size)))),
  );
  await settle();
  const { files } = await run(connect("admin").backup(new WritableStream()));
  expect(files).toMatchObject({ count: sizes.length, lostCount: 0 });
});

it("shares one descriptor among the concurrent reads of a pack", async () => {
  const { watchPacks, expectFiles } = await startWithPacks(1);
  const opened = watchPacks(1);
  await expectFiles(1);
  expect(opened.length).toBeLessThan(count / 20);
});
