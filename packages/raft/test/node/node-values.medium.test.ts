import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { byteValues, nonByteValues } from "@octopii/test-helpers/node-values";
import {
  completeRestores,
  earlyRestores,
  type RestoreStyle,
  settleWithIo,
  snapshotCases,
  stateSizes,
} from "@octopii/test-helpers/snapshot-values";
import { describe, expect, it } from "vitest";
import type { Entry, Message, StateMachine } from "../../src/index.ts";
import { restoreMachine } from "../../src/internal/index.ts";
import { catchError, Group, set } from "./group.ts";

type Machine = StateMachine<string | null>;

const options = { trailingEntries: 0, snapshotBytesPerSecond: 0 };
const apply = (commands: readonly Entry[]): null[] => commands.map(() => null);
const ignore = async (): Promise<void> => undefined;

/** Returns a group whose leader has applied a command. */
async function openGroup(create: (id: number) => Partial<Machine>, voters = [1]): Promise<Group> {
  const group = await Group.open({
    voters,
    options,
    dependencies: (id) => ({ stateMachine: { apply, ...create(id) } }),
  });
  await group.write(await group.elect(1), 1);
  return group;
}

async function restart(group: Group, id = 1): Promise<void> {
  await group.member(id).crash();
  await group.start(id);
}

describe("snapshot()", () => {
  it.each(snapshotCases)("stores $name like pipeline(), or keeps the log", async ({ prepare }) => {
    const { snapshot, expected } = await prepare();
    let restored: string | null = null;
    const restore: Machine["restore"] = async (chunks) => {
      restored = await text(chunks);
    };
    const group = await openGroup(() => ({ snapshot, restore }));
    const { node } = group.member(1);
    const error = await settleWithIo(node.snapshot(), () => group.time.advance(0));
    await group.advance(5);
    if (expected !== null) expect(error).toBeNull();
    else expect(error).toMatchObject({ code: "OCTOPII_RAFT_SNAPSHOT_FAILED" });
    expect(node.status().compactedIndex).toBe(expected === null ? 0 : 2);
    await restart(group);
    expect(restored).toBe(expected);
  });

  it.each<[string, () => unknown]>([
    ["stream", () => Readable.from([Buffer.from("row")])],
    ["generator", () => [Buffer.from("row")].values()],
  ])("fails if it returns the %s of an earlier snapshot", async (_what, create) => {
    const chunks = create() as AsyncIterable<Uint8Array>;
    const group = await openGroup(() => ({ snapshot: () => chunks, restore: ignore }));
    const leader = group.member(1);
    await group.waitFor(leader.node.snapshot());
    await group.write(leader, 1);
    await expect(group.waitFor(leader.node.snapshot())).rejects.toThrow("an earlier call");
  });

  it("starts to read a view before it returns to the caller", async () => {
    const order: string[] = [];
    async function* read(): AsyncGenerator<Uint8Array> {
      order.push("read");
      yield Uint8Array.of(1);
    }
    const snapshot = () => {
      queueMicrotask(() => order.push("microtask"));
      return { chunks: read() };
    };
    const group = await openGroup(() => ({ snapshot, restore: ignore }));
    await group.waitFor(group.member(1).node.snapshot());
    expect(order).toEqual(["read", "microtask"]);
  });

  it("destroys a stream with an invalid chunk, and releases its view", async () => {
    const chunks = Readable.from(["a", "b"]);
    let releases = 0;
    const snapshot = () => ({ chunks, release: () => void releases++ });
    const group = await openGroup(() => ({ snapshot, restore: ignore }));
    await expect(group.waitFor(group.member(1).node.snapshot())).rejects.toThrow("got string");
    expect([chunks.destroyed, releases]).toEqual([true, 1]);
  });
});

describe.each(Object.entries({ ...stateSizes, empty: Buffer.alloc(0) }))(
  "restore() of a state that is %s",
  (size, state) => {
    /** Node 1 has a snapshot, and node 3 will need it from the leader. */
    async function prepare(style: RestoreStyle) {
      const restored = new Map<number, string>();
      const create = (id: number): Partial<Machine> => ({
        snapshot: () => Readable.from([state.subarray(0, 99_999), state.subarray(99_999)]),
        restore(chunks) {
          restored.set(id, "");
          const add = (content: string) => restored.set(id, restored.get(id) + content);
          return style(chunks, add, state.length);
        },
      });
      const group = await openGroup(create, [1, 2, 3]);
      await group.member(3).crash();
      await group.write(group.member(1), 3);
      await group.advance(300);
      await group.waitFor(group.member(1).node.snapshot({ compact: "all" }));
      await group.advance(5);
      return { group, restored };
    }

    const isEmpty = size === "empty";
    const working = { ...completeRestores, ...(isEmpty && earlyRestores) };
    it.each(Object.entries(working))("works if it %s", async (_what, style) => {
      const { group, restored } = await prepare(style);
      const follower = await group.start(3);
      await group.until(() => follower.count("restored") === 1);
      await restart(group);
      expect([restored.get(1), restored.get(3)]).toEqual([String(state), String(state)]);
    });

    if (isEmpty) return;
    it.each(Object.entries(earlyRestores))("fails if it %s", async (_what, style) => {
      const { group } = await prepare(style);
      const follower = await group.start(3);
      await group.until(() => follower.node.stoppedBy !== null);
      expect(String(follower.node.stoppedBy)).toContain("read the snapshot to the end");
      expect(follower.count("restored")).toBe(0);
      await expect(restart(group)).rejects.toThrow("read the snapshot to the end");
    });
  },
);

it("fails a restore() that swallows a read error", async () => {
  const group = await openGroup(() => ({
    snapshot: () => Readable.from([Buffer.from("row")]),
    restore: async (chunks) => void (await catchError(text(chunks))),
  }));
  const { index } = await group.waitFor(group.member(1).node.snapshot());
  group.member(1).snapshots.corrupt(0, index);
  await expect(restart(group)).rejects.toThrow("is corrupt");
});

describe("a restore() with two readers", () => {
  const run = (restore: (chunks: AsyncIterable<Uint8Array>) => Promise<void>): Promise<void> =>
    restoreMachine({ restore }, Readable.from(["a", "b", "c"].map((row) => Buffer.from(row))));

  it("fails if it retries after a part of the chunks", async () => {
    async function fail(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      for await (const _chunk of chunks) throw new Error("The database is busy.");
    }
    const restored = run((chunks) => fail(chunks).catch(async () => void (await text(chunks))));
    await expect(restored).rejects.toThrow("only once");
  });

  it("fails if they read at the same time", async () => {
    const restored = run(async (chunks) => void (await Promise.all([text(chunks), text(chunks)])));
    await expect(restored).rejects.toThrow("only once");
  });

  it("works if it reads a header with next() and the rest in a loop", async () => {
    let rest = "";
    await run(async (chunks) => {
      await chunks[Symbol.asyncIterator]().next();
      rest = await text(chunks);
    });
    expect(rest).toBe("bc");
  });
});

describe("a command", () => {
  const toBuffers = (entries: readonly Entry[]): Entry[] =>
    entries.map((entry) => ({ ...entry, data: Buffer.from(entry.data) }));
  const withBuffers = (message: Message): Message =>
    "entries" in message ? { ...message, entries: toBuffers(message.entries) } : message;

  it.each(Object.entries(byteValues))("is plain everywhere if it was %s", async (_what, create) => {
    const applied: Uint8Array[] = [];
    const group = await Group.open({
      dependencies: (_id, { network, storage }) => {
        const read = storage.read.bind(storage);
        storage.read = async (...all) => toBuffers(await read(...all));
        return {
          network: { ...network, send: (to, all) => network.send(to, all.map(withBuffers)) },
          stateMachine: {
            apply(commands) {
              applied.push(...commands.map(({ data }) => data));
              return apply(commands);
            },
          },
        };
      },
    });
    const { node } = await group.elect(1);
    await group.waitFor(node.propose(create()));
    await group.waitFor(node.propose(create(), { copy: false }));
    await group.until(() => applied.length === 6);
    await restart(group, 3);
    await group.until(() => applied.length === 8);
    expect(applied.map(String)).toEqual(new Array(8).fill("1,2,3"));
    expect(applied.every((data) => data.constructor === Uint8Array)).toBe(true);
  });

  it.each(Object.entries(nonByteValues))("is refused if it is %s", async (_what, create) => {
    const { node } = (await openGroup(() => ({}))).member(1);
    await expect(node.propose(create() as Uint8Array)).rejects.toThrow("must be a Uint8Array");
  });
});

const startEach = (commands: readonly Entry[]) =>
  commands.map(() => Promise.reject(new Error("late"))) as never[];

it.each<[string, Partial<Machine>]>([
  ["apply()", { apply: startEach }],
  ["an async apply()", { apply: async (commands) => startEach(commands) }],
  ["applySome()", { applySome: startEach }],
  ["an async applySome()", { applySome: async (commands) => startEach(commands) }],
])("stops at the first command if %s returns an array of promises", async (_what, methods) => {
  const stateMachine = { apply, ...methods };
  const group = await Group.open({ voters: [1], dependencies: () => ({ stateMachine }) });
  const { node } = await group.elect(1);
  await expect(group.waitFor(node.propose(set("key")))).rejects.toThrow("array of promises");
  expect(node.status().appliedIndex).toBe(1);
});
