import { describe, expect, it } from "vitest";
import type { Entry, LogStorage } from "../../src/index.js";
import { MergedAppends } from "../../src/node/merged-appends.js";
import { WriteQueue } from "../../src/node/write-queue.js";
import { catchError, drain, Group, set, withVoters } from "./group.js";

const entry = (index: number, term: number, bytes = 0): Entry => ({
  index,
  term,
  kind: "command",
  data: new Uint8Array(bytes),
});

/** Creates a storage with four appends in flight, which the test completes. */
function busy() {
  const calls: { written: unknown; resolve(): void; reject(error: Error): void }[] = [];
  const append: LogStorage["append"] = (_group, ...written) =>
    new Promise((resolve, reject) => void calls.push({ written, resolve, reject }));
  const appends = new MergedAppends({ append } as LogStorage, 0);
  for (const index of [1, 2, 3, 4]) void appends.append(null, [entry(index, 1)]);
  return { calls, appends };
}

describe("appends while storage is busy", () => {
  it("keeps up with five turns per fsync", async () => {
    const group = await Group.open({ writeMs: 5 });
    const { node } = await group.elect();
    const all: Promise<unknown>[] = [];
    for (let turn = 0; turn < 200; turn++) {
      all.push(node.propose(set("a")));
      await group.advance(1);
    }
    await group.waitFor(Promise.all(all), 60);
    await group.close();
  });

  it("merges them with the newest hard state and without overwritten entries", async () => {
    const { calls, appends } = busy();
    const hardState = { currentTerm: 2, votedFor: 3, commitIndex: 1 };
    let isStored = false;
    void appends
      .append({ ...hardState, votedFor: 0 }, [entry(5, 1), entry(6, 1), entry(7, 1)])
      ?.then(() => {
        isStored = true;
      });
    void appends.append(hardState, []);
    void appends.append(null, [entry(6, 2)]);
    for (const call of [...calls]) call.resolve();
    await drain();
    expect(calls.slice(4).map(({ written }) => written)).toEqual([
      [hardState, [entry(5, 1), entry(6, 2)]],
    ]);
    expect(isStored).toBe(false);
    calls[4]?.resolve();
    await drain();
    expect(isStored).toBe(true);
  });

  it("writes a large append immediately", () => {
    const { calls, appends } = busy();
    void appends.append(null, [entry(5, 1, 1024 * 1024)]);
    expect(calls.length).toBe(5);
  });

  it("writes nothing after a failure", async () => {
    const { calls, appends } = busy();
    const stored = appends.append(null, [entry(5, 1)]);
    calls[0]?.reject(new Error("EIO"));
    calls[1]?.resolve();
    await expect(stored).rejects.toThrow("EIO");
    expect(calls).toHaveLength(4);
  });

  it("does not read entries for a follower before storage has them", async () => {
    const group = await Group.open({ writeMs: 5, options: { maxCacheBytes: 1 } });
    const { node, log } = await group.elect();
    const beyond: number[] = [];
    const read = log.read.bind(log);
    log.read = (id, from, to, maxBytes) => {
      beyond.push(to - node.status().durableIndex);
      return read(id, from, to, maxBytes);
    };
    group.hub.isolate(3);
    for (let turn = 0; turn < 150; turn++) {
      if (turn === 60) group.hub.heal();
      void catchError(node.propose(set("a")));
      await group.advance(1);
    }
    expect(Math.max(...beyond)).toBe(0);
    await group.close();
  });
});

it("writes nothing after storage throws on a merged append", async () => {
  const calls: string[] = [];
  const append = (): Promise<void> => {
    if (calls.push("append") === 5) throw new Error("EIO");
    return new Promise(() => undefined);
  };
  const storage = {
    append,
    install: async () => void calls.push("install"),
  } as unknown as LogStorage;
  const errors: unknown[] = [];
  const queue = new WriteQueue(storage, 0, {
    durable: () => undefined,
    installed: () => undefined,
    failed: (error) => void errors.push(error),
  });
  const write = { hardState: null, snapshot: null, lazy: false, awaited: true, releases: [] };
  for (const sequence of [1, 2, 3, 4, 5])
    queue.push({ ...write, sequence, entries: [entry(sequence, 1)] });
  queue.push({
    ...write,
    sequence: 6,
    entries: [],
    snapshot: { index: 9, term: 2, configuration: withVoters(1) },
  });
  await drain();
  expect(calls).toHaveLength(5);
  expect(errors[0]).toMatchObject({ message: "EIO" });
});
