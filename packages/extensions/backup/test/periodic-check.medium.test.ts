import { createHash } from "node:crypto";
import { nodeFileSystem, systemRandom, systemScheduler } from "@octopii/system";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { expect, it, vi } from "vitest";
import { type BackupHead, createHead } from "../src/backup-head.ts";
import { followLog, StoredObjects } from "../src/backup-objects.ts";
import { DirectoryDestination } from "../src/directory-destination.ts";
import { limitOperations, maxBatchNames } from "../src/limit-operations.ts";
import { createLink } from "../src/links.ts";
import { pruneBackup } from "../src/prune-backup.ts";
import { readChain } from "../src/read-chain.ts";
import { isRestorable, readOutline } from "../src/read-outline.ts";
import { collect } from "./support/destination-contract.ts";

/** Returns the log and the whole snapshots of a history that ends at `head`. */
async function listForRestore(destination: MemoryDestination, head: BackupHead) {
  const ended = { ...head, index: 0, clusterId: null };
  const { names, snapshots, log } = await readChain(destination, ended);
  return { log, snapshots: await names.selectWhole(snapshots) };
}

/** Writes the names of a history. An object's time and age equal its index. */
class History {
  readonly destination = new MemoryDestination();
  readonly stored = new StoredObjects(this.destination, 1);
  readonly orphanIds = new Set<number>();
  head = createHead(null, { history: 1, cluster: "shop", clusterId: 1, key: 0 });
  index = 1;
  #draws: number;

  constructor(seed = 0) {
    this.#draws = seed * 1e6;
    this.addSnapshot();
  }

  draw(range = 2 ** 26): number {
    this.#draws++;
    return createHash("sha256").update(`${this.#draws}`).digest().readUInt32LE() % range;
  }

  #createObject(index: number) {
    return { index, time: index, revision: index, ...createLink(this.head.last, this.draw()) };
  }

  addSnapshot(lag = 0, isOrphan = false): void {
    const index = Math.max(this.head.snapshot?.index ?? 1, this.index - lag);
    const object = { ...this.#createObject(index), bytes: 1e7, ageMs: index, isConfirmed: true };
    for (const name of [this.stored.getSnapshotName(object), ...this.stored.listPartNames(object)])
      this.destination.objects.set(name, Buffer.of());
    if (isOrphan) this.orphanIds.add(object.id);
    else this.head = { ...this.head, last: object.id, snapshot: { ...object, logBytes: 0 } };
  }

  addLog(entries = 1, isOrphan = false): void {
    const object = { ...this.#createObject(this.index + entries), firstIndex: this.index + 1 };
    this.destination.objects.set(this.stored.getLogName(object), Buffer.of());
    if (isOrphan) this.orphanIds.add(object.id);
    else this.head = { ...this.head, last: object.id, position: object };
    this.index = this.head.position?.index ?? 1;
  }
}

function createOldHistory(): History {
  const history = new History();
  for (let count = 0; count < 3_000; count++) history.addLog();
  history.addSnapshot();
  history.addLog();
  return history;
}

it("keeps a few records of a long log", async () => {
  const { stored, head } = createOldHistory();
  expect((await readOutline(stored, head.last)).log).toHaveLength(3);
});

it("lists the old log only when it has expired", async () => {
  const { stored, head, destination } = createOldHistory();
  const scanLog = vi.spyOn(stored, "scanLog");
  expect(await isRestorable(stored, head)).toBe(true);
  await pruneBackup(stored, head.last, { time: 3_000, ageMs: 3_000 });
  expect(scanLog.mock.calls).toEqual([[3_001]]);
  await pruneBackup(stored, head.last, { time: 3_001, ageMs: 3_001 });
  expect(destination.find("/log/")).toHaveLength(1);
  expect(await isRestorable(stored, head)).toBe(true);
});

it("lets the event loop run during a listing", async () => {
  const { destination } = createOldHistory();
  const limited = limitOperations(destination, systemScheduler, new AbortController().signal);
  let namesInTurn = 0;
  let longest = 0;
  for await (const _ of limited.list("1/log")) {
    if (namesInTurn === 0)
      systemScheduler.setTimer(0, () => {
        namesInTurn = 0;
      });
    namesInTurn++;
    longest = Math.max(longest, namesInTurn);
  }
  expect(longest).toBe(1_000);
});

it.for([true, false])("lists a large directory (pages supported: %s)", async (hasPages) => {
  const names = Array.from({ length: maxBatchNames + 1 }, (_, at) => String(100_000 + at));
  const readDirectory = vi.fn<typeof nodeFileSystem.readDirectory>(async (_, page) =>
    hasPages && page ? names.filter((name) => name > page.after).slice(0, page.limit) : names,
  );
  const fileSystem = { ...nodeFileSystem, readDirectory };
  const destination = new DirectoryDestination(".", { fileSystem, random: systemRandom });
  expect(await collect(destination.list("."))).toEqual(names);
  expect(readDirectory).toHaveBeenCalledTimes(hasPages ? 2 : 1);
});

it("agrees with a restore about histories with orphans and lost objects", async () => {
  const verdicts = new Set<boolean>();
  for (let seed = 0; seed < 300; seed++) {
    const history = new History(seed);
    for (let step = 0; step < 40; step++) {
      const isOrphan = history.draw(5) === 0;
      if (history.draw(10) === 0) history.addSnapshot(history.draw(6), isOrphan);
      else history.addLog(1 + history.draw(isOrphan ? 12 : 3), isOrphan);
    }
    history.addLog();
    const { stored, destination, head, index, orphanIds } = history;
    const { orphans } = await readOutline(stored, head.last);
    expect(new Set(orphans.map((one) => one.id)), `seed ${seed}`).toEqual(orphanIds);

    // The owner continues while the check runs.
    for (let count = history.draw(5); count > 0; count--) history.addLog();
    const names = destination.find("");
    for (let count = history.draw(5); count > 0; count--)
      destination.objects.delete(names[history.draw(names.length)] as string);
    const { snapshots, log } = await listForRestore(destination, head);
    const newest = snapshots.at(-1);
    const verdict =
      newest !== undefined && (followLog(log, newest.index).at(-1) ?? newest).index >= index;
    verdicts.add(verdict);
    expect(await isRestorable(stored, head), `seed ${seed}`).toBe(verdict);
    const outline = await readOutline(stored, head.last);
    expect(outline.snapshots, `seed ${seed}`).toEqual(snapshots);
    expect(outline.orphans.filter((one) => !orphanIds.has(one.id))).toEqual([]);
  }
  expect(verdicts.size).toBe(2);
});

it("keeps what was uploaded to a copy whose head was older than its objects", async () => {
  for (let seed = 0; seed < 100; seed++) {
    const history = new History(seed);
    const { stored, destination } = history;
    history.addLog();
    history.addSnapshot();
    for (let count = 0; count < 4; count++) history.addLog();
    const copied = { head: history.head, index: history.index };
    for (let count = history.draw(12); count > 0; count--) history.addLog();
    Object.assign(history, copied);
    const earlier = new Set(destination.find(""));
    if (history.draw(4) === 0) history.addSnapshot();
    for (let count = history.draw(4); count > 0; count--) history.addLog(1 + history.draw(12));
    const { head } = history;
    // The owner continues while the check runs.
    for (let count = history.draw(4); count > 0; count--) history.addLog(1 + history.draw(6));
    const uploaded = destination.find("").filter((name) => !earlier.has(name));

    await pruneBackup(stored, head.last, { time: 2, ageMs: 2 });
    expect(destination.find(""), `seed ${seed}`).toEqual(expect.arrayContaining(uploaded));
    expect(await isRestorable(stored, history.head), `seed ${seed}`).toBe(true);
  }
});

it("keeps a log object that follows a snapshot which the listing has missed", async () => {
  const history = new History();
  const { stored, destination } = history;
  history.addLog();
  history.addSnapshot();
  const copied = { head: history.head, index: history.index };
  for (let count = 0; count < 6; count++) history.addLog();
  Object.assign(history, copied);
  history.addLog(2);
  const scanLog = stored.scanLog.bind(stored);
  vi.spyOn(stored, "scanLog").mockImplementationOnce((fromIndex) => {
    history.addSnapshot();
    history.addLog(10);
    return scanLog(fromIndex);
  });

  await pruneBackup(stored, history.head.last, { time: 2, ageMs: 2 });
  const { log } = await listForRestore(destination, history.head);
  expect(log.at(-1)?.index).toBe(history.index);
});

it("prunes nothing that a restore selects in a copy with orphans and lost objects", async () => {
  for (let seed = 0; seed < 100; seed++) {
    const history = new History(seed);
    const { stored, destination } = history;
    history.addLog();
    history.addSnapshot();
    let copied = { head: history.head, index: history.index };
    for (let step = 0; step < 40; step++) {
      const isOrphan = history.draw(8) === 0;
      const choice = history.draw(12);
      if (choice === 0) copied = { head: history.head, index: history.index };
      else if (choice === 1) Object.assign(history, copied);
      else if (choice === 2) history.addSnapshot(history.draw(6), isOrphan);
      else history.addLog(1 + history.draw(choice === 3 ? 12 : 2), isOrphan);
    }
    const names = destination.find("");
    for (let count = history.draw(8); count > 0; count--)
      destination.objects.delete(names[history.draw(names.length)] as string);
    const { head, index } = history;
    const { snapshots, log } = await listForRestore(destination, head);
    const newest = snapshots.at(-1);
    const verdict =
      newest !== undefined && (followLog(log, newest.index).at(-1) ?? newest).index >= index;
    expect(await isRestorable(stored, head), `seed ${seed}`).toBe(verdict);

    const needed = [
      ...snapshots.filter((one) => one.index >= 2).map((one) => stored.getSnapshotName(one)),
      ...log.filter((one) => one.index > 2).map((one) => stored.getLogName(one)),
    ];
    await pruneBackup(stored, head.last, { time: 2, ageMs: 2 });
    const deleted = needed.filter((name) => !destination.objects.has(name));
    expect(deleted, `seed ${seed}`).toEqual([]);
  }
});

it("does not count objects after a head whose snapshot is ahead of its log", async () => {
  const history = new History();
  const { stored, destination } = history;
  history.addLog();
  history.addSnapshot(-3);
  const { head } = history;
  for (const name of destination.find("/parts/")) destination.objects.delete(name);
  for (let count = 0; count < 5; count++) history.addLog();
  history.addSnapshot();
  history.addLog();
  expect((await listForRestore(destination, head)).snapshots).toEqual([]);
  expect(await isRestorable(stored, head)).toBe(false);
});

it.for([false, true])("keeps the link to a snapshot with a rival (lost: %s)", async (isLost) => {
  const history = new History();
  const { stored, destination } = history;
  history.addLog();
  const copied = { head: history.head, index: history.index };
  for (let count = 0; count < 6; count++) history.addLog();
  if (isLost) destination.objects.delete(destination.find("/log/")[1] as string);
  Object.assign(history, copied);
  history.addSnapshot(-1);
  history.addLog();
  history.addLog();
  await pruneBackup(stored, history.head.last, { time: 3, ageMs: 3 });
  expect(await isRestorable(stored, history.head)).toBe(true);

  history.addSnapshot();
  await pruneBackup(stored, history.head.last, { time: 4, ageMs: 4 });
  expect(destination.find("/snapshots/")).toHaveLength(1);
  expect(await isRestorable(stored, history.head)).toBe(true);
});
