import { describe, expect, it } from "vitest";
import {
  type BackupHead,
  createHead,
  decodeHead,
  encodeHead,
  fingerprintKey,
} from "../src/backup-head.ts";
import { selectLinked } from "../src/links.ts";
import { chooseSnapshot, chooseStep, judgeHead, type UploaderState } from "../src/upload-rules.ts";

const own = { history: 1, cluster: "shop", clusterId: 7, key: 0 };
const snapshot = { index: 10, time: 0, bytes: 100, logBytes: 0 };
const head: BackupHead = {
  ...createHead(null, own),
  writer: { nonce: 5, index: 20 },
  last: 3,
  position: { index: 20, time: 0, revision: 20 },
  snapshot,
};

describe("judgeHead", () => {
  const owner = {
    nodeId: 1,
    clusterId: 7,
    key: 0,
    hasUploaded: true,
    nonceIndex: 20,
    isEmpty: false,
  };
  const [fresh, other] = [{ hasUploaded: false, nonceIndex: 0 }, { clusterId: 8 }];
  it.each([
    ["the owner", {}, {}, "continue"],
    ["a later leader", {}, { nonceIndex: 25 }, "continue"],
    ["a copy whose term ends earlier", {}, { nonceIndex: 19 }, "refuse"],
    ["a copy without the nonce", {}, { nonceIndex: 0 }, "refuse"],
    ["a restored cluster", {}, { ...other, hasUploaded: false }, "refuse"],
    ["another key", {}, { key: 1 }, "refuse"],
    ["a new cluster and an empty destination", null, { ...fresh, isEmpty: true }, "create"],
    ["a new cluster and objects without a head", null, fresh, "refuse"],
    ["an unmounted share", null, { isEmpty: true }, "refuse"],
    ["the old owner after a claim", other, {}, "refuse"],
  ] as const)("judges %s", (_, change, facts, action) => {
    expect(judgeHead(change && { ...head, ...change }, { ...owner, ...facts }).action).toBe(action);
  });
});

describe("chooseStep", () => {
  const idle = {
    now: 3_000,
    maxLagMs: 5_000,
    isHeadDue: false,
    isUrgent: false,
    hasSnapshot: false,
    compactedIndex: 20,
    pendingSince: undefined,
  };
  const owning = (change: Partial<BackupHead> = {}): UploaderState => ({
    name: "owning",
    head: { ...head, ...change },
    version: "1",
    writtenAt: 0,
  });
  const refused = { name: "refused", reason: "", readAt: 0 } as const;
  it.each([
    [{ name: "unknown" }, { pendingSince: 0 }, "readHead"],
    [refused, { pendingSince: 0, hasSnapshot: true }, "wait"],
    [refused, { now: 10_000 }, "readHead"],
    [refused, { isHeadDue: true }, "readHead"],
    [owning(), {}, "wait"],
    [owning(), { now: 10_000 }, "renew"],
    [owning(), { pendingSince: 501 }, "wait"],
    [owning(), { pendingSince: 500 }, "addLog"],
    [owning(), { pendingSince: 0, compactedIndex: 21 }, "wait"],
    [owning(), { pendingSince: 0, hasSnapshot: true }, "addSnapshot"],
    [owning(), { pendingSince: 3_000, isUrgent: true }, "addLog"],
    [owning({ position: null }), { pendingSince: 3_000, isUrgent: true }, "wait"],
  ] as const)("chooses step %#", (state, facts, step) => {
    expect(chooseStep(state, { ...idle, ...facts })).toBe(step);
  });
});

describe("chooseSnapshot", () => {
  const usual = {
    time: 0,
    retentionMs: 2_000,
    hasLostObjects: false,
    appliedIndex: 20,
    snapshotIndex: 15,
    compactedIndex: 15,
  };
  const long = { snapshot: { ...snapshot, logBytes: 2 ** 28 } };
  it.each([
    [{}, { time: 999 }, "none"],
    [{}, { time: 1_000 }, "take"],
    [{}, { time: -1_000 }, "take"],
    [{}, { time: 1_000, appliedIndex: 10 }, "none"],
    [{}, { compactedIndex: 21 }, "take"],
    [{}, { hasLostObjects: true }, "take"],
    [{ snapshot: null }, {}, "take"],
    [long, {}, "reuse"],
    [long, { snapshotIndex: 10 }, "none"],
  ])("decides case %#", (change, facts, choice) => {
    expect(chooseSnapshot({ ...head, ...change }, { ...usual, ...facts })).toBe(choice);
  });
});

describe("the head", () => {
  // Each object is written as its ID and its predecessor's.
  it.each([
    ["a whole chain", [10, 21, 32], 3, [1, 2, 3]],
    ["a rival that lost", [10, 21, 91, 32], 3, [1, 2, 3]],
    ["objects after the head", [10, 21, 32, 43], 2, [1, 2]],
    ["a deleted object", [10, 21, 43], 4, [1, 2, 4]],
    ["a lost head", [10, 21], null, [1, 2]],
    ["a lost head and two tips", [10, 21, 91], null, [1]],
  ])("selects the objects of %s", (_, pairs, last, ids) => {
    const objects = pairs.map((pair) => ({ id: Math.floor(pair / 10), previous: pair % 10 }));
    expect(selectLinked(objects, last).map(({ id }) => id)).toEqual(ids);
  });

  it("detects damage", () => {
    expect(decodeHead(encodeHead(head))).toEqual(head);
    expect(() => decodeHead(encodeHead(head).fill(48, 30, 31))).toThrow("damaged");
  });

  it("identifies keys regardless of their order and comments", () => {
    expect(fingerprintKey("age1b # spare\nage1a")).toBe(fingerprintKey("age1a age1b"));
    expect(fingerprintKey("age1a")).not.toBe(fingerprintKey(undefined));
  });
});
