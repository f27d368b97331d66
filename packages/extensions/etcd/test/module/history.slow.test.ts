import { describe, expect, it } from "vitest";
import type { KeyEvent, Position } from "../../src/module/types.js";
import { everything, startNode, toText } from "./node.js";

const put = (key: string, value = "v") => ({ requestPut: { key, value } });
const pad = (n: number): string => String(n).padStart(5, "0");

describe("the history", () => {
  it("has every revision that is not compacted, across the steps of a large range", async () => {
    const { world, run, backend, write, range } = await startNode();
    const model = new Map<string, string>();
    const states = new Map<number, string[]>();
    for (let round = 0; round < 60; round++) {
      const start = (round * 977) % 2_500;
      const keys = Array.from({ length: 120 }, (_, i) => pad(start + i));
      const isDeletion = round % 4 === 3;
      const operations = isDeletion
        ? [{ requestDeleteRange: { key: pad(start), rangeEnd: pad(start + 120) } }]
        : keys.map((key) => put(key, `${round}`));
      const { revision } = await write(put("hot", `${round}`), ...operations);
      model.set("hot", `${round}`);
      for (const key of keys) isDeletion ? model.delete(key) : model.set(key, `${round}`);
      states.set(revision, [...model].map((entry) => entry.join()).sort());
    }
    async function check(revision: number) {
      const expected = states.get(revision) as string[];
      for (const limit of [0, 1, 1_100]) {
        const { kvs, count, more } = await range({ ...everything, revision, limit });
        expect(kvs.map(({ key, value }) => `${toText(key)},${toText(value)}`)).toEqual(
          expected.slice(0, limit || undefined),
        );
        expect([count, more]).toEqual([expected.length, limit > 0 && limit < expected.length]);
      }
    }
    for (const revision of [2, 20, 45, 61]) await check(revision);
    await run(backend.compact(45));
    await world.runFor(1_000);
    expect(await run(backend.readRevisions())).toEqual({
      revision: 61,
      compactRevision: 45,
      isClean: true,
    });
    for (const revision of [45, 50]) await check(revision);
    await expect(range({ key: "hot", revision: 44 })).rejects.toMatchObject({ code: "COMPACTED" });
    await expect(range({ key: "hot", revision: 62 })).rejects.toMatchObject({
      code: "FUTURE_REVISION",
    });
  });

  it("sorts a large range in chunks, with ties in the order of their keys", async () => {
    const { run, backend, write, range } = await startNode();
    const keys = Array.from({ length: 3_200 }, (_, i) => pad(i));
    const getValue = (key: string) => String((Number(key) * 7) % 10);
    for (let at = 0; at < keys.length; at += 100)
      await write(...keys.slice(at, at + 100).map((key) => put(key, getValue(key))));
    const request = { ...everything, sortTarget: "VALUE", sortOrder: "DESCEND" } as const;
    const expected = [...keys].sort((a, b) => Number(getValue(b)) - Number(getValue(a)));
    for (const limit of [0, 200, 1_500]) {
      const { kvs, more } = await range({ ...request, limit });
      expect(kvs.map(({ key }) => toText(key))).toEqual(expected.slice(0, limit || undefined));
      expect(more).toBe(limit > 0);
    }
    async function findLargestChunk(): Promise<number> {
      let largest = 0;
      for await (const { kvs } of backend.range(request)) largest = Math.max(largest, kvs.length);
      return largest;
    }
    expect(await run(findLargestChunk())).toBe(250);
  });

  it("keeps the events of the compacted revision, without their previous values", async () => {
    const { world, run, backend, write } = await startNode();
    await write(put("a"), put("b"));
    await write(put("a", "2"), { requestDeleteRange: { key: "b" } });
    await write(put("a", "3"));
    await run(backend.compact(3));
    await world.runFor(1_000);
    const read = async (from: Position) =>
      (await run(backend.readEvents({ from, prevKv: true }))).events;
    const show = ({ type, kv, prevKv }: KeyEvent) => [
      type,
      kv.modRevision,
      prevKv && toText(prevKv.value),
    ];
    expect((await read({ revision: 3, index: 0 })).map(show)).toEqual([
      ["PUT", 3, undefined],
      ["DELETE", 3, undefined],
      ["PUT", 4, "2"],
    ]);
    expect(await read({ revision: 2, index: 0 })).toEqual([]);
  });

  it("frees its space when it is compacted on a schedule", async () => {
    const { world, run, backend, write, range } = await startNode(
      { retentionMs: 5_000 },
      { maxDataBytes: 100_000 },
    );
    const fill = async () => {
      for (;;) await write(put("a", "x".repeat(10_000)));
    };
    await expect(fill()).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
    const { revision } = await range({ key: "a" });
    await world.runFor(4_000);
    expect((await range({ key: "a", revision: 2 })).count).toBe(1);
    await world.runFor(8_000);
    expect(await run(backend.readRevisions())).toMatchObject({ compactRevision: revision });
    for (let i = 0; i < 6; i++) await write(put("a", "x".repeat(10_000)));
  });

  it("skips and compacts every issued revision after each restore", async () => {
    const { run, node, write, restart } = await startNode();
    await write(put("a"));
    await run(node.backup("/a.backup"));
    let { revision } = await write(put("a"));
    expect((await (await restart(10)).range({ key: "a" })).revision).toBe(revision);
    for (const directory of ["/first", "/second"]) {
      const restored = await restart(10, directory);
      expect((await restored.range({ key: "a" })).revision).toBeGreaterThan(revision);
      await expect(restored.range({ key: "a", revision })).rejects.toMatchObject({
        code: "COMPACTED",
      });
      ({ revision } = await restored.write(put("a")));
      expect((await restored.range({ key: "a" })).kvs).toMatchObject([{ version: 2 }]);
    }
  });
});

describe("a key", () => {
  it("has up to 910 arbitrary bytes, in a lease, a page and an old revision", async () => {
    const { run, backend, write, range } = await startNode();
    const { id: lease } = await run(backend.grantLease(-(2n ** 63n), 5));
    const keys = [0, 1, 97, 128, 255].map((byte) => String.fromCharCode(byte).repeat(910));
    const toBytes = (key: string) => Buffer.from(key, "latin1");
    await write(...keys.map((key) => ({ requestPut: { key: toBytes(key), lease } })));
    expect(await run(backend.revokeLease(lease))).toBe(3);
    const { kvs } = await range({ key: toBytes(`${keys[0]}\0`), rangeEnd: "\0", revision: 2 });
    expect(kvs.map(({ key }) => toText(key))).toEqual(keys.slice(1));
  });
});

describe("a lease", () => {
  it("deletes its keys in one revision, not before its TTL after a renewal or an election", async () => {
    const { world, run, backend, write, restart } = await startNode();
    const { id } = await run(backend.grantLease(0n, 5));
    await write(...["a", "b", "c"].map((key) => ({ requestPut: { key, lease: id } })));
    await write(put("c"));
    await world.runFor(4_000);
    expect(await run(backend.keepLeaseAlive(id))).toMatchObject({ ttl: 5, revision: 3 });
    await world.runFor(4_000);
    const next = await restart(60_000);
    await world.runFor(4_500);
    expect(await next.range(everything)).toMatchObject({ count: 3, revision: 3 });
    await world.runFor(1_000);
    expect(await next.range(everything)).toMatchObject({ count: 1, revision: 4 });
    expect(await run(next.backend.keepLeaseAlive(id))).toMatchObject({ ttl: 0 });
  });

  it.each([
    [10_000, 320],
    [1_666, 1_820],
  ])("expires when it is full, with %i keys of %i bytes", async (count, bytes) => {
    const { world, run, backend, write, range } = await startNode();
    const { id: lease } = await run(backend.grantLease(-(2n ** 63n), 5));
    const attach = (n: number) => ({ requestPut: { key: pad(n).padEnd(bytes, "x"), lease } });
    for (let at = 0; at < count; at += 100)
      await write(...Array.from({ length: Math.min(100, count - at) }, (_, i) => attach(at + i)));
    await expect(write(attach(count))).rejects.toMatchObject({ code: "REQUEST_TOO_LARGE" });
    await world.runFor(6_000);
    expect((await range({ ...everything, countOnly: true })).count).toBe(0);
  });

  it("expires, and a key can be deleted, while the store is full", async () => {
    const { world, run, backend, write, range } = await startNode({}, { maxDataBytes: 20_000 });
    const { id } = await run(backend.grantLease(0n, 5));
    await write({ requestPut: { key: "lock", lease: id } });
    const fill = async () => {
      for (let i = 0; ; i++) await write(put(pad(i)));
    };
    await expect(fill()).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
    await write({ requestDeleteRange: { key: pad(0), rangeEnd: pad(20) } });
    await world.runFor(6_000);
    expect((await range({ key: "lock" })).count).toBe(0);
  });
});

describe("a transaction", () => {
  it("changes nothing if it is too large", async () => {
    const { run, backend, write, range } = await startNode({ maxTxnKeys: 2 });
    const { id: lease } = await run(backend.grantLease(-1n, 5));
    for (const key of ["a", "b"]) await write({ requestPut: { key, lease } });
    await write(put("x".repeat(960)));
    const refused = [
      [{ requestDeleteRange: everything }],
      [put("d"), put("e"), put("f")],
      [put("d"), { requestPut: { key: "c", lease } }],
      [{ requestPut: { key: new Uint8Array(911).fill(255) } }],
    ];
    for (const operations of refused)
      await expect(write(...operations)).rejects.toMatchObject({ code: "REQUEST_TOO_LARGE" });
    expect(await range(everything)).toMatchObject({ count: 3, revision: 4 });
  });

  it("sorts, compares and deletes 5,000 keys with large values", async () => {
    const { run, backend, write } = await startNode();
    const value = "v".repeat(4_500);
    for (let at = 4_900; at >= 0; at -= 100)
      await write(...Array.from({ length: 100 }, (_, i) => put(pad(at + i), value)));
    const oldest = await write({ requestRange: { ...everything, sortTarget: "CREATE", limit: 1 } });
    const { kvs = [], count } = oldest.responses[0]?.responseRange ?? {};
    expect(kvs.map((kv) => [toText(kv.key), toText(kv.value)])).toEqual([[pad(4_900), value]]);
    expect(count).toBe(5_000);
    const compare = [{ ...everything, target: "VERSION", result: "EQUAL", version: 1 }] as const;
    expect(
      await run(backend.txn({ compare, success: [{ requestDeleteRange: everything }] })),
    ).toMatchObject({ revision: 52, responses: [{ responseDeleteRange: { deleted: 5_000 } }] });
  });

  it("has up to maxTxnOps operations", async () => {
    const { write } = await startNode({ maxTxnOps: 200 });
    const puts = Array.from({ length: 201 }, (_, i) => put(pad(i)));
    await expect(write(...puts)).rejects.toMatchObject({ code: "TOO_MANY_OPS" });
    expect((await write(...puts.slice(1))).responses).toHaveLength(200);
  });

  it("reads its own writes in a range of several steps", async () => {
    const { write } = await startNode();
    for (let at = 0; at < 1_100; at += 100)
      await write(...Array.from({ length: 100 }, (_, i) => put(pad(at + i))));
    const { responses } = await write(put("last"), { requestRange: everything });
    expect(responses[1]?.responseRange?.kvs.slice(1_099).map(({ key }) => toText(key))).toEqual([
      pad(1_099),
      "last",
    ]);
  });

  it("commits or rolls back with the application's command", async () => {
    const { run, node, range } = await startNode();
    expect(await run(node.commands.register("web"))).toBe(2);
    await expect(run(node.commands.register("forbidden"))).rejects.toMatchObject({
      code: "FORBIDDEN",
    });
    await expect(run(node.commands.ignoreFailure())).rejects.toMatchObject({
      code: "LEASE_NOT_FOUND",
    });
    expect(await run(node.queries.find("web"))).toEqual(["ada", 1]);
    expect(await range(everything)).toMatchObject({ count: 1, revision: 2 });
  });
});
