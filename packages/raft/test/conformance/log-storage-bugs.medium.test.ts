import { describe, expect, test } from "vitest";
import { type ConformanceCase, testLogStorage } from "../../src/conformance/index.ts";
import type { Entry, LogStorage, StoredLog } from "../../src/index.ts";
import { listFailures, logFixture, microtaskScheduler, runCase, type Wrap } from "./fixtures.ts";

/** Injects a bug: the methods in `changed` replace those of the correct storage. */
function withBug(storage: LogStorage, changed: Partial<LogStorage>): LogStorage {
  return {
    load: (group) => storage.load(group),
    append: (group, hardState, entries) => storage.append(group, hardState, entries),
    read: (group, from, to, maxBytes) => storage.read(group, from, to, maxBytes),
    compact: (group, index) => storage.compact(group, index),
    install: (group, hardState, snapshot) => storage.install(group, hardState, snapshot),
    ...changed,
  };
}

const createCases = (wrap: Wrap<LogStorage>): readonly ConformanceCase[] =>
  testLogStorage("bug", () => logFixture(microtaskScheduler, wrap), {
    faults: ["failWrites", "corrupt"],
    crashPoints: 40,
  });

type Changes = (storage: LogStorage) => Partial<LogStorage>;
const readAll = (
  storage: LogStorage,
  group: number,
  { compactedIndex, lastIndex }: StoredLog,
): Promise<readonly Entry[]> =>
  storage.read(group, compactedIndex + 1, lastIndex, Number.POSITIVE_INFINITY);

const bugs: Readonly<Record<string, { readonly changes: Changes; readonly detectedBy: string }>> = {
  "acknowledging before the write completes": {
    changes: (storage) => ({
      append: (...args) => void storage.append(...args)?.catch(() => undefined),
    }),
    detectedBy: "keeps each acknowledged write when crashing after every append",
  },
  "storing the hard state only together with entries": {
    changes: (storage) => ({
      append: (group, hardState, entries) =>
        storage.append(group, entries.length === 0 ? null : hardState, entries),
    }),
    detectedBy: "stores a hard state alone, and keeps it when only entries are appended",
  },
  "ignoring the byteOffset of entry data": {
    changes: (storage) => ({
      append: (group, hardState, entries) =>
        storage.append(
          group,
          hardState,
          entries.map((entry) => ({
            ...entry,
            data: new Uint8Array(entry.data.buffer, 0, entry.data.length),
          })),
        ),
    }),
    detectedBy: "keeps acknowledged writes after a crash",
  },
  "writing entries one at a time": {
    changes: (storage) => ({
      append: async (group, hardState, entries) => {
        const all = entries.map((entry) => storage.append(group, null, [entry]));
        await Promise.all([...all, storage.append(group, hardState, [])]);
      },
    }),
    detectedBy: "keeps many appends atomic and ordered in a crash",
  },
  "writing the hard state before the entries": {
    changes: (storage) => ({
      append: async (group, hardState, entries) => {
        await Promise.all([
          storage.append(group, hardState, []),
          storage.append(group, null, entries),
        ]);
      },
    }),
    detectedBy: "keeps the entries and hard state of an overwrite atomic in a crash",
  },
  "keeping the entries after an overwritten one": {
    changes: (storage) => ({
      append: async (group, hardState, entries) => {
        const log = await storage.load(group);
        const [first, last] = [entries[0], entries[entries.length - 1]];
        const tail =
          first === undefined || last === undefined
            ? []
            : await storage.read(group, last.index + 1, log.lastIndex, 1e9);
        const kept = tail.map((entry) => ({
          ...entry,
          term: Math.max(entry.term, last?.term ?? 0),
        }));
        await storage.append(group, hardState, [...entries, ...kept]);
      },
    }),
    detectedBy: "replaces everything from the first appended index on",
  },
  "an append that overtakes an install": {
    changes: (storage) => ({
      install: async (...args) => {
        for (let turn = 0; turn < 10; turn++) await Promise.resolve();
        await storage.install(...args);
      },
    }),
    detectedBy: "applies and resolves overlapping calls in order",
  },
  "one hard state shared by all groups": {
    changes: (storage) => ({
      append: async (group, hardState, entries) => {
        await storage.append(group, hardState, entries);
        await storage.append(0, hardState, []);
      },
    }),
    detectedBy: "isolates groups from each other",
  },
  "numbers truncated to 32 bits": {
    changes: (storage) => ({
      load: async (group) => {
        const log = await storage.load(group);
        return {
          ...log,
          hardState: log.hardState && {
            ...log.hardState,
            currentTerm: log.hardState.currentTerm >>> 0,
          },
        };
      },
    }),
    detectedBy: "supports large terms and indexes",
  },
  "data truncated at 64 KiB": {
    changes: (storage) => ({
      append: (group, hardState, entries) =>
        storage.append(
          group,
          hardState,
          entries.map((entry) => ({ ...entry, data: entry.data.subarray(0, 65_536) })),
        ),
    }),
    detectedBy: "supports large and empty data",
  },
  "losing the term of the compacted index": {
    changes: (storage) => ({
      load: async (group) => {
        const log = await storage.load(group);
        const [first, ...runs] = log.terms;
        return { ...log, terms: [{ firstIndex: first?.firstIndex ?? 0, term: 0 }, ...runs] };
      },
    }),
    detectedBy: "compacts up to an index and keeps its term",
  },
  "a compaction that rewrites the log in two writes": {
    changes: (storage) => ({
      compact: async (group, index) => {
        const log = await storage.load(group);
        const entries = await readAll(storage, group, log);
        const term = entries[index - log.compactedIndex - 1]?.term ?? 0;
        const configuration = {
          voters: [],
          votersOutgoing: [],
          learners: [],
          learnersNext: [],
          autoLeave: false,
        };
        await storage.install(group, null, { index, term, configuration });
        await storage.append(group, null, entries.slice(index - log.compactedIndex));
      },
    }),
    detectedBy: "loses at most the compaction in a crash during compact",
  },
  "a compaction that drops appends in flight": {
    changes: (storage) => ({
      compact: async (group, index) => {
        const log = await storage.load(group);
        const entries = await readAll(storage, group, log);
        await storage.compact(group, index);
        await storage.append(group, null, entries.slice(index - log.compactedIndex));
      },
    }),
    detectedBy: "compacts while appends are in flight",
  },
  "a read that ignores maxBytes": {
    changes: (storage) => ({
      read: (group, from, to) => storage.read(group, from, to, Number.POSITIVE_INFINITY),
    }),
    detectedBy: "reads at least one entry, within about maxBytes and not beyond `to`",
  },
  "an empty read when the first entry exceeds maxBytes": {
    changes: (storage) => ({
      read: async (group, from, to, maxBytes) => {
        const entries = await storage.read(group, from, to, maxBytes);
        return (entries[0]?.data.length ?? 0) > maxBytes ? [] : entries;
      },
    }),
    detectedBy: "reads at least one entry, within about maxBytes and not beyond `to`",
  },
  "a read beyond the requested range": {
    changes: (storage) => ({
      read: async (group, from, _to, maxBytes) =>
        storage.read(group, from, (await storage.load(group)).lastIndex, maxBytes),
    }),
    detectedBy: "reads at least one entry, within about maxBytes and not beyond `to`",
  },
  "a read that returns a later entry for a compacted one": {
    changes: (storage) => ({
      read: async (group, from, to, maxBytes) => {
        const { compactedIndex, lastIndex } = await storage.load(group);
        return storage.read(
          group,
          Math.max(from, Math.min(compactedIndex + 1, lastIndex)),
          to,
          maxBytes,
        );
      },
    }),
    detectedBy: "compacts up to an index and keeps its term",
  },
  "an install that keeps entries after the snapshot": {
    changes: (storage) => ({
      install: async (group, hardState, snapshot) => {
        const log = await storage.load(group);
        const beyond =
          log.lastIndex > snapshot.index
            ? await storage.read(group, snapshot.index + 1, log.lastIndex, 1e9)
            : [];
        const installed = storage.install(group, hardState, snapshot);
        if (beyond.length > 0) void storage.append(group, null, beyond);
        await installed;
      },
    }),
    detectedBy: "discards all entries on install and continues after the snapshot",
  },
  "an install that defers the hard state to another append": {
    changes: (storage) => ({
      install: async (group, hardState, snapshot) => {
        await storage.install(group, null, snapshot);
        if (hardState !== null) void storage.append(group, hardState, []);
      },
    }),
    detectedBy: "keeps an install atomic in a crash",
  },
  "accepting writes after a failed one": {
    changes: (storage) => {
      let hasFailed = false;
      return {
        append: async (...args) => {
          try {
            await storage.append(...args);
          } catch (error) {
            if (!hasFailed) {
              hasFailed = true;
              throw error;
            }
          }
        },
      };
    },
    detectedBy: "rejects all writes after a failed one",
  },
  "treating corruption as the end of the log": {
    changes: (storage) => ({
      load: (group) =>
        storage.load(group).catch(() => ({
          hardState: null,
          compactedIndex: 0,
          lastIndex: 0,
          terms: [{ firstIndex: 0, term: 0 }],
        })),
    }),
    detectedBy: "rejects load rather than omit acknowledged records",
  },
};

describe("testLogStorage", () => {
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
