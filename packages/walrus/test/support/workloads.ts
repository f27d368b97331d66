import type { WalrusOptions } from "../../src/index.ts";
import type { BatchOperation } from "../../src/types.ts";
import { type Agreement, agreeOnLast, agreeOnUnread } from "./dropped-front.ts";
import { type Call, payload } from "./model.ts";

/** Entries that a cursor consumes. */
export interface Consumption {
  readonly topic: string;
  readonly cursor: string;
  readonly count: number;
}

/** Concurrent calls, or `reopen` (close and open), or `sync` (a barrier), or a cursor read. */
export type Burst = readonly Call[] | "reopen" | "sync" | Consumption;

/** Many topics, cross-topic batches, short and long entries, and segment rolls. */
const manyTopics: readonly Burst[] = [
  [[{ topic: "a", append: [payload("a1"), payload("a2")] }]],
  [
    [{ topic: "a", append: [payload("a3", 700)] }],
    [
      { topic: "b", append: [payload("b1", 300)] },
      { topic: "c", append: [new Uint8Array(0)] },
      { topic: "a", append: [payload("a4", 100)] },
    ],
    [{ topic: "c", append: [payload("c2", 40)] }],
  ],
  [[{ topic: "b", append: [payload("b2", 2500)] }]],
  [
    [{ topic: "d", append: [payload("d1", 900), payload("d2", 10)] }],
    [{ topic: "a", append: [payload("a5", 30)] }],
  ],
  [
    [{ topic: "b", append: [payload("b3", 600)] }],
    [{ topic: "e", truncateFront: 41 }],
    [{ topic: "e", append: [payload("e41", 60)] }],
  ],
  "reopen",
  [
    [{ topic: "a", append: [payload("a6", 1800)] }],
    [{ topic: "f", append: [payload("f1", 1900)] }],
  ],
  [[{ topic: "b", append: [payload("b4", 5000)] }]],
  [[{ topic: "c", append: [payload("c3", 80)] }]],
];

function hardState(term: number): BatchOperation[] {
  return [
    { topic: "hard", append: [payload(`term ${term}`, 24)] },
    { topic: "hard", truncateFront: term },
  ];
}

/**
 * A Raft node's pattern: entries with hard state, back truncation on conflicts, and front
 * truncation after snapshots.
 */
const raftLike: readonly Burst[] = [
  [
    hardState(1),
    [{ topic: "log", append: [1, 2, 3, 4, 5].map((index) => payload(`1.${index}`, 500)) }],
  ],
  [[{ topic: "log", append: [payload("1.6", 400), payload("1.7", 400)] }], hardState(2)],
  [
    [
      { topic: "log", truncateBack: 5 },
      { topic: "log", append: [payload("2.5", 300), payload("2.6", 300)] },
      { topic: "hard", append: [payload("vote", 24)] },
    ],
  ],
  [[{ topic: "log", append: [payload("2.7", 1500)] }], [{ topic: "log", truncateFront: 6 }]],
  [[{ topic: "log", append: [payload("2.8", 1500)] }], hardState(5)],
  [[{ topic: "log", truncateFront: 8 }], [{ topic: "log", append: [payload("2.9", 1200)] }]],
  [
    [
      { topic: "log", truncateFront: 100 },
      { topic: "log", append: [payload("3.100", 900)] },
    ],
  ],
  "reopen",
  [[{ topic: "log", append: [payload("3.101", 2400)] }], hardState(7)],
  [[{ topic: "log", truncateBack: 100 }], [{ topic: "log", append: [payload("4.100", 2000)] }]],
  [[{ topic: "log", truncateFront: 101 }], hardState(8)],
  [[{ topic: "log", append: [payload("4.101", 1000)] }]],
];

const busy = (from: number, count: number): Burst[] =>
  Array.from({ length: count }, (_, at) => [
    [
      { topic: "busy", append: [payload(`b${from + at}`, 1300)] },
      { topic: "busy", truncateFront: Math.max(1, from + at - 1) },
    ],
  ]);

/**
 * An almost idle topic beside a busy one. Its entries are rewritten, and truncated during the
 * rewrite.
 */
const slowAndBusy: readonly Burst[] = [
  [[{ topic: "slow", append: [payload("s1", 50), payload("s2", 400), payload("s3", 10)] }]],
  ...busy(1, 7),
  [[{ topic: "slow", append: [payload("s4", 90)] }]],
  ...busy(8, 5),
  [[{ topic: "slow", truncateBack: 3 }], [{ topic: "slow", append: [payload("s3 again", 20)] }]],
  ...busy(13, 5),
  "reopen",
  [[{ topic: "slow", truncateFront: 2 }]],
  ...busy(18, 6),
];

const step = (at: number): Burst => [
  [{ topic: "jobs", append: [payload(`j${at}`, 200), payload(`k${at}`, 300)] }],
];

/** Two consumers of one topic, through truncations of both kinds and several segments. */
const consumers: readonly Burst[] = [
  step(1),
  { topic: "jobs", cursor: "fast", count: 2 },
  step(2),
  step(3),
  { topic: "jobs", cursor: "slow", count: 3 },
  { topic: "jobs", cursor: "fast", count: 3 },
  [[{ topic: "jobs", truncateFront: 4 }]],
  step(4),
  { topic: "jobs", cursor: "slow", count: 2 },
  step(5),
  step(6),
  "reopen",
  { topic: "jobs", cursor: "fast", count: 4 },
  [[{ topic: "jobs", truncateBack: 8 }]],
  step(7),
  { topic: "jobs", cursor: "slow", count: 9 },
  step(8),
  [[{ topic: "other", append: [payload("filler", 3000)] }]],
  { topic: "jobs", cursor: "fast", count: 1 },
];

/**
 * A name is reused while sealed segments still list the deleted topic, and again after the segments
 * with the entries and with the deletion are gone.
 */
const deletions: readonly Burst[] = [
  [[{ topic: "pin", append: [payload("p1", 2600)] }]],
  step(1),
  { topic: "jobs", cursor: "reader", count: 2 },
  step(2),
  [{ deleteTopic: "jobs" }, [{ topic: "jobs", append: [payload("second", 40)] }]],
  ...busy(1, 3),
  "reopen",
  { topic: "jobs", cursor: "reader", count: 1 },
  [{ deleteTopic: "pin" }, { deleteTopic: "jobs" }, { deleteTopic: "unknown" }],
  ...busy(4, 4),
  [{ deleteTopic: "busy" }],
  "reopen",
  step(3),
];

/** For deferred fsync: several writes between barriers, across segment boundaries. */
const relaxed: readonly Burst[] = [
  [[{ topic: "a", append: [payload("a1", 100)] }]],
  [[{ topic: "a", append: [payload("a2", 600)] }]],
  [[{ topic: "b", append: [payload("b1", 40)] }]],
  "sync",
  [[{ topic: "a", append: [payload("a3", 30)] }]],
  [
    [
      { topic: "a", truncateBack: 2 },
      { topic: "b", append: [payload("b2", 10)] },
    ],
  ],
  [[{ topic: "a", append: [payload("a2 again", 2500)] }]],
  [[{ topic: "b", append: [payload("b3", 1500)] }]],
  "sync",
  [[{ topic: "b", truncateFront: 3 }]],
  [[{ topic: "a", truncateFront: 3 }]],
  [[{ topic: "a", append: [payload("a3 again", 2200)] }]],
  "reopen",
  [[{ topic: "a", append: [payload("a4", 500)] }]],
  [[{ topic: "b", append: [payload("b4", 50)] }]],
];

/** One sequential writer of small entries, the case that preallocation is for. */
const oneWriter: readonly Burst[] = [
  ...Array.from(
    { length: 14 },
    (_, at): Burst => [[{ topic: "log", append: [payload(`e${at}`, 120)] }]],
  ),
  "reopen",
  ...Array.from(
    { length: 12 },
    (_, at): Burst => [[{ topic: "log", append: [payload(`f${at}`, 150)] }]],
  ),
];

/** Segments and preallocation small enough that each workload crosses several boundaries. */
export const smallLog: WalrusOptions = {
  directory: "/log",
  segmentBytes: 4096,
  maxRecordBytes: 8192,
  maxQueuedBytes: 65536,
  preallocateBytes: 1024,
};

/** The reference workloads, each with the options that it needs. */
export const workloads: readonly (readonly [string, readonly Burst[], Partial<WalrusOptions>])[] = [
  ["many topics", manyTopics, {}],
  ["a Raft node's log", raftLike, {}],
  ["a slow topic beside a busy one", slowAndBusy, {}],
  ["two consumers", consumers, {}],
  ["a log that is synced by barriers", relaxed, { sync: "never" }],
  ["deleted topics", deletions, {}],
  ["one writer", oneWriter, {}],
];

/**
 * Each burst appends two long entries, which fill most of a segment, and a short one to another
 * topic.
 */
const pairs = (from: number, count: number): Burst[] =>
  Array.from({ length: count }, (_, at) => [
    [{ topic: "jobs", append: [payload(`p${from + at}`, 1300)] }],
    [
      { topic: "jobs", append: [payload(`q${from + at}`, 1300)] },
      { topic: "notes", append: [payload(`n${from + at}`, 30)] },
    ],
  ]);

const fullLog = { maxDiskBytes: 4 * 4096 } as const;

/** A log that is mostly over its limit, and a cursor that eviction moves. */
const evicting: readonly Burst[] = [
  ...pairs(1, 3),
  { topic: "jobs", cursor: "reader", count: 2 },
  ...pairs(4, 4),
  "reopen",
  ...pairs(8, 3),
];

/** Writers that find the log full and wait until consumed entries are dropped. */
const consumed: readonly Burst[] = [
  ...pairs(1, 2),
  // Open this cursor before anything is dropped, since it holds back retention only from then on.
  { topic: "jobs", cursor: "second", count: 1 },
  { topic: "jobs", cursor: "first", count: 4 },
  { topic: "jobs", cursor: "second", count: 3 },
  ...pairs(3, 3),
  ...[4, 6].flatMap((from): Burst[] => [
    { topic: "jobs", cursor: "first", count: 4 },
    { topic: "jobs", cursor: "second", count: 4 },
    ...pairs(from + 2, 2),
  ]),
];

/** Workloads in full logs that drop entries automatically, each with its options and comparison. */
export const droppingWorkloads: readonly (readonly [
  string,
  readonly Burst[],
  Partial<WalrusOptions>,
  Agreement,
])[] = [
  ["a log that evicts", evicting, { ...fullLog, whenFull: "evict" }, agreeOnLast(2 * 4096)],
  [
    "writers who wait for consumers",
    consumed,
    { ...fullLog, whenFull: "wait", retention: "consumed" },
    agreeOnUnread,
  ],
];

export function isConsumption(burst: Burst): burst is Consumption {
  return typeof burst === "object" && "cursor" in burst;
}
