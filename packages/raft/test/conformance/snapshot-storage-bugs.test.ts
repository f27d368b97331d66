import { describe, expect, test } from "vitest";
import { type ConformanceCase, testSnapshotStorage } from "../../src/conformance/index.ts";
import type { SnapshotStorage, SnapshotWriter } from "../../src/index.ts";
import { listFailures, runCase, snapshotFixture, type Wrap, waitMicrotasks } from "./fixtures.ts";

/** Injects a bug: the methods in `changed` replace those of the correct storage. */
function withBug(storage: SnapshotStorage, changed: Partial<SnapshotStorage>): SnapshotStorage {
  return {
    list: (group) => storage.list(group),
    create: (group, metadata) => storage.create(group, metadata),
    read: (group, index) => storage.read(group, index),
    removeBelow: (group, index) => storage.removeBelow(group, index),
    ...changed,
  };
}

/** Injects a bug into the snapshot writer. */
const withWriterBug =
  (change: (writer: SnapshotWriter) => Partial<SnapshotWriter>) => (storage: SnapshotStorage) => ({
    create: async (...args: Parameters<SnapshotStorage["create"]>): Promise<SnapshotWriter> => {
      const writer = await storage.create(...args);
      const original = {
        write: (chunk: Uint8Array) => writer.write(chunk),
        commit: () => writer.commit(),
        abort: () => writer.abort(),
      };
      return { ...original, ...change(writer) };
    },
  });

const createCases = (wrap: Wrap<SnapshotStorage>): readonly ConformanceCase[] =>
  testSnapshotStorage("bug", () => snapshotFixture(wrap), {
    faults: ["corrupt"],
    largeBytes: 100_000,
  });

const bugs: Readonly<
  Record<
    string,
    {
      readonly changes: (storage: SnapshotStorage) => Partial<SnapshotStorage>;
      readonly detectedBy: string;
    }
  >
> = {
  "retaining chunks without copying them": {
    changes: withWriterBug((writer) => {
      const kept: Uint8Array[] = [];
      return {
        write: async (chunk) => void kept.push(chunk),
        commit: async () => {
          for (const chunk of kept) await writer.write(chunk);
          await writer.commit();
        },
      };
    }),
    detectedBy: "lets the caller reuse a chunk after write resolves",
  },
  "losing the last chunk": {
    changes: withWriterBug((writer) => {
      let last: Uint8Array | null = null;
      return {
        write: async (chunk) => {
          if (last !== null) await writer.write(last);
          last = chunk.slice();
        },
      };
    }),
    detectedBy: "accepts chunks of any size, including empty ones",
  },
  "acknowledging a commit before it completes": {
    changes: (storage) =>
      withWriterBug((writer) => ({
        commit: async () => {
          waitMicrotasks(10)
            .then(() => writer.commit())
            .catch(() => undefined);
        },
      }))(storage),
    detectedBy: "keeps a committed snapshot after a crash",
  },
  "exposing a snapshot that is still being written": {
    changes: (storage) => ({
      create: async (group, metadata) => {
        const early = await storage.create(group, metadata);
        await early.commit();
        return storage.create(group, metadata);
      },
    }),
    detectedBy: "hides a snapshot until it is committed",
  },
  "an abort that deletes a committed snapshot": {
    changes: (storage) => ({
      create: async (group, metadata) => {
        const writer = await storage.create(group, metadata);
        return {
          write: (chunk) => writer.write(chunk),
          commit: () => writer.commit(),
          abort: () => writer.abort().then(() => storage.removeBelow(group, metadata.index + 1)),
        };
      },
    }),
    detectedBy: "ignores abort after commit",
  },
  "an abort that keeps the partial snapshot": {
    changes: withWriterBug((writer) => ({ abort: () => writer.commit().catch(() => undefined) })),
    detectedBy: "discards an aborted snapshot",
  },
  "a second abort that rejects": {
    changes: withWriterBug((writer) => {
      let isAborted = false;
      return {
        abort: async () => {
          if (isAborted) throw new Error("gone");
          isAborted = true;
          await writer.abort();
        },
      };
    }),
    detectedBy: "discards an aborted snapshot",
  },
  "listing snapshots in write order": {
    changes: (storage) => {
      const order: number[] = [];
      return {
        create: (group, metadata) => {
          order.push(metadata.index);
          return storage.create(group, metadata);
        },
        list: async (group) =>
          [...(await storage.list(group))].sort(
            (a, b) => order.indexOf(a.index) - order.indexOf(b.index),
          ),
      };
    },
    detectedBy: "lists snapshots in ascending order regardless of write order",
  },
  "losing a joint configuration": {
    changes: (storage) => ({
      create: (group, metadata) =>
        storage.create(group, {
          ...metadata,
          configuration: { ...metadata.configuration, votersOutgoing: [], autoLeave: false },
        }),
    }),
    detectedBy: "lists metadata unchanged, oldest first",
  },
  "one namespace shared by all groups": {
    changes: (storage) => ({
      create: (_group, metadata) => storage.create(0, metadata),
      list: () => storage.list(0),
      read: (_group, index) => storage.read(0, index),
      removeBelow: (_group, index) => storage.removeBelow(0, index),
    }),
    detectedBy: "isolates groups from each other",
  },
  "deleting the old snapshot before the new one is committed": {
    changes: (storage) => ({
      create: async (group, metadata) => {
        await storage.removeBelow(group, metadata.index + 1);
        return storage.create(group, metadata);
      },
    }),
    detectedBy: "replaces a snapshot with the same index only on commit",
  },
  "a removeBelow that also removes the given index": {
    changes: (storage) => ({
      removeBelow: (group, index) => storage.removeBelow(group, index + 1),
    }),
    detectedBy: "removes the snapshots below an index",
  },
  "a removal that breaks an open reader": {
    changes: (storage) => ({
      read: async function* (group, index) {
        for await (const chunk of storage.read(group, index)) {
          if (!(await storage.list(group)).some((snapshot) => snapshot.index === index))
            throw new Error("gone");
          yield chunk;
        }
      },
    }),
    detectedBy: "keeps a removed snapshot readable to the end",
  },
  "a reader that continues in the replacement snapshot": {
    changes: (storage) => ({
      read: async function* (group, index) {
        for (let at = 0; ; at++) {
          const chunks: Uint8Array[] = [];
          for await (const chunk of storage.read(group, index)) chunks.push(chunk);
          const chunk = chunks[at];
          if (chunk === undefined) return;
          yield chunk;
        }
      },
    }),
    detectedBy: "keeps a replaced snapshot readable to the end",
  },
  "allowing only one reader at a time": {
    changes: (storage) => {
      let isBusy = false;
      return {
        read: async function* (group, index) {
          if (isBusy) throw new Error("busy");
          isBusy = true;
          try {
            yield* storage.read(group, index);
          } finally {
            isBusy = false;
          }
        },
      };
    },
    detectedBy: "supports concurrent readers",
  },
  "a lock leaked by a reader that stops early": {
    changes: (storage) => {
      const locked = new Set<number>();
      return {
        read: async function* (group, index) {
          locked.add(index);
          yield* storage.read(group, index);
          locked.delete(index);
        },
        removeBelow: async (group, index) => {
          if (![...locked].some((at) => at < index)) await storage.removeBelow(group, index);
        },
      };
    },
    detectedBy: "lets a reader stop early",
  },
  "a read that throws synchronously instead of during iteration": {
    changes: (storage) => {
      const known = new Set<string>();
      return {
        create: (group, metadata) => {
          known.add(`${group}/${metadata.index}`);
          return storage.create(group, metadata);
        },
        read: (group, index) => {
          if (!known.has(`${group}/${index}`)) throw new Error("no such snapshot");
          return storage.read(group, index);
        },
      };
    },
    detectedBy: "starts empty",
  },
  "ignoring corruption": {
    changes: (storage) => ({
      read: async function* (group, index) {
        const exists = (await storage.list(group)).some((snapshot) => snapshot.index === index);
        try {
          yield* storage.read(group, index);
        } catch (error) {
          if (!exists) throw error;
        }
      },
    }),
    detectedBy: "verifies data while reading",
  },
};

describe("testSnapshotStorage", () => {
  test("passes a correct implementation", async () => {
    expect(await listFailures(createCases((storage) => withBug(storage, {})))).toEqual([]);
  });

  for (const [name, { changes, detectedBy }] of Object.entries(bugs)) {
    test(`detects ${name}`, async () => {
      expect(
        await runCase(
          createCases((storage) => withBug(storage, changes(storage))),
          detectedBy,
        ),
      ).toBeInstanceOf(Error);
    });
  }
});
