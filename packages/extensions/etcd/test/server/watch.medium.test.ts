import { afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import type { KeyEvent } from "../../src/module/types.js";
import { progressIntervalMs, type Response, startServices, toText } from "./services.js";

let cluster: Awaited<ReturnType<typeof startServices>>;
const cleanUps: (() => void)[] = [];
const settle = () => cluster.world.runFor(60);
const megabyte = new Uint8Array(1024 * 1024);

afterEach(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
  vi.restoreAllMocks();
});

const format = ({ type, kv, prevKv }: KeyEvent): string =>
  `${type} ${toText(kv.key)}=${toText(kv.value)}${prevKv ? ` was ${toText(prevKv.value)}` : ""}`;
const listEvents = (responses: Response[], id = 0n): KeyEvent[] =>
  responses.flatMap(({ watchId, events = [] }) => (watchId === id ? events : []));
const listRevisions = (responses: Response[], id = 0n): number[] =>
  listEvents(responses, id).map(({ kv }) => kv.modRevision);
const prefix = (key: string) => ({ key: `${key}/`, rangeEnd: `${key}0` });

async function watch(requests: object[], server = cluster.leader()) {
  const stream = server.call("Watch");
  cleanUps.push(stream.cancel);
  const defaults = { startRevision: 0, filters: [], watchId: 0n };
  for (const request of requests) stream.write({ createRequest: { ...defaults, ...request } });
  const countCreated = () => stream.responses.filter((one) => "created" in one).length;
  await cluster.world.runUntil(() => countCreated() === requests.length);
  return stream;
}

describe("on one node", () => {
  beforeAll(async () => {
    cluster = await startServices(1);
  });

  it("sends each watch the events of its range, with its filters and previous values", async () => {
    const before = await cluster.put("a/1", "old");
    const { responses } = await watch([
      { key: "a/1" },
      { ...prefix("a"), prevKv: true },
      { key: "a/2", rangeEnd: "\0", filters: ["NODELETE"] },
      { key: "", rangeEnd: "\0", filters: ["NOPUT"] },
    ]);
    expect(responses[3]).toEqual({ revision: before, watchId: 3n, created: true });
    await cluster.write(
      ...["b", "a/2", "a/1"].map((key) => ({ requestPut: { key, value: "new" } })),
    );
    await cluster.write({ requestDeleteRange: prefix("a") });
    await settle();
    expect([0n, 1n, 2n, 3n].map((id) => listEvents(responses, id).map(format))).toEqual([
      ["PUT a/1=new", "DELETE a/1="],
      ["PUT a/2=new", "PUT a/1=new was old", "DELETE a/1= was new", "DELETE a/2= was new"],
      ["PUT b=new", "PUT a/2=new"],
      ["DELETE a/1=", "DELETE a/2="],
    ]);
    expect(responses).toHaveLength(4 + 6);
  });

  it("keeps an event for the other streams if one cannot send it", async () => {
    const [broken, healthy] = [await watch([{ key: "f" }]), await watch([{ key: "f" }])];
    vi.spyOn(broken.responses, "push").mockImplementation(() => {
      throw new RangeError("Invalid string length");
    });
    const revision = await cluster.put("f");
    await settle();
    expect(listRevisions(healthy.responses)).toEqual([revision]);
  });

  it("starts in the past or the future, and reports a compacted start", async () => {
    const first = await cluster.put("c");
    await cluster.put("c");
    await cluster.put("c");
    await cluster.run(cluster.leader().backend.compact(first + 1));
    const starts = [first, first + 1, first + 4];
    const { responses } = await watch(starts.map((startRevision) => ({ key: "c", startRevision })));
    await cluster.put("c");
    await cluster.put("c");
    await settle();
    expect(responses.filter(({ watchId }) => watchId === 0n).slice(1)).toEqual([
      { revision: 0, watchId: 0n, canceled: true, compactRevision: first + 1 },
    ]);
    expect(listRevisions(responses, 1n)).toEqual([1, 2, 3, 4].map((step) => first + step));
    expect(listRevisions(responses, 2n)).toEqual([first + 4]);
  });

  it("keeps a watch that has caught up when the newest revision is compacted", async () => {
    const { backend } = cluster.leader();
    const revision = await cluster.put("o", "1");
    const { responses } = await watch([{ key: "o", prevKv: true }]);
    const puts = ["2", "3"].map((value) => ({ success: [{ requestPut: { key: "o", value } }] }));
    await cluster.run(
      Promise.all([...puts.map((one) => backend.txn(one)), backend.compact(revision + 2)]),
    );
    await settle();
    expect(listEvents(responses).map(format)).toEqual(["PUT o=2 was 1", "PUT o=3 was 2"]);
  });

  it("accepts chosen IDs, refuses invalid watches, and cancels one watch", async () => {
    const { responses, write } = await watch([
      { key: "d", watchId: 1n },
      { key: "d" },
      { key: "d" },
      { key: "d", watchId: 1n },
      { key: "d", rangeEnd: "d" },
      { key: "d", startRevision: -1 },
    ]);
    expect(responses.splice(0)).toMatchObject([
      ...[1n, 0n, 2n].map((watchId) => ({ watchId })),
      ...[/duplicate watch ID/, /range is empty/, /compacted/].map((reason) => ({
        ...{ watchId: -1n, canceled: true },
        cancelReason: expect.stringMatching(reason),
      })),
    ]);
    for (const watchId of [1n, 1n, 9n]) write({ cancelRequest: { watchId } });
    await settle();
    expect(responses.splice(0)).toMatchObject([{ watchId: 1n, canceled: true }]);
    await cluster.put("d");
    await settle();
    expect(responses.map(({ watchId }) => watchId)).toEqual([0n, 2n]);
  });

  it("keeps a revision that exceeds a page in one response, unless it may fragment", async () => {
    const live = await watch([prefix("e"), { ...prefix("e"), fragment: true }]);
    const value = megabyte.subarray(0, 700_000);
    const startRevision = await cluster.put("e/0");
    await cluster.write(...[1, 2, 3, 4, 5].map((n) => ({ requestPut: { key: `e/${n}`, value } })));
    const late = await watch([{ ...prefix("e"), startRevision }]);
    await settle();
    const getSizes = ({ responses }: typeof live, id: bigint) =>
      responses
        .filter(({ watchId, events }) => watchId === id && events)
        .map(({ events = [], fragment }) => `${events.length}${fragment ? "+" : ""}`);
    expect(getSizes(live, 0n)).toEqual(["1", "5"]);
    expect(getSizes(late, 0n)).toEqual(["1", "5"]);
    expect(getSizes(live, 1n)).toEqual(["1", "2+", "2+", "1"]);
  });

  it("holds back a slow client's events, and continues without a gap or as compacted", async () => {
    const streams = [await watch([{ key: "f" }]), await watch([{ key: "f" }])];
    const resumers = streams.map((stream) => stream.pause());
    const fast = await watch([{ key: "f" }]);
    const revisions: number[] = [];
    for (let count = 0; count < 11; count++) revisions.push(await cluster.put("f", megabyte));
    const [kept, lost] = streams as [typeof fast, typeof fast];
    kept.write({ progressRequest: {} });
    await settle();
    expect(listRevisions(fast.responses)).toEqual(revisions);
    expect(kept.responses).toHaveLength(1 + 8);
    resumers[0]?.();
    await settle();
    const last = await cluster.put("f");
    await cluster.run(cluster.leader().backend.compact(last));
    resumers[1]?.();
    await settle();
    expect(listRevisions(kept.responses)).toEqual([...revisions, last]);
    expect(listRevisions(lost.responses)).toEqual(revisions.slice(0, 8));
    expect(lost.responses.at(-1)).toMatchObject({ canceled: true, compactRevision: last });
  });

  it("answers a progress request unless a watch starts in the future", async () => {
    const revision = await cluster.put("other");
    const { responses, write } = await watch([
      { key: "g" },
      { key: "g", startRevision: revision + 1 },
    ]);
    write({ progressRequest: {} });
    await settle();
    await cluster.put("other");
    write({ progressRequest: {} });
    await settle();
    expect(responses.slice(2)).toEqual([{ revision: revision + 1, watchId: -1n }]);
  });

  it("notifies the watches that request it after an interval without events", async () => {
    const { responses } = await watch([
      { key: "h", progressNotify: true },
      { key: "i", progressNotify: true },
      { key: "j" },
    ]);
    const revision = await cluster.put("h");
    await cluster.world.runFor(2.5 * progressIntervalMs);
    expect(responses.slice(4)).toEqual([1n, 0n, 1n].map((watchId) => ({ revision, watchId })));
  });

  it("reads once for all watches, and not while idle or without watches", async () => {
    const stream = await watch(Array.from({ length: 50 }, () => ({ key: "k" })));
    const read = vi.spyOn(cluster.leader().backend, "readEvents");
    await cluster.put("k");
    await cluster.world.runFor(3_000);
    expect(stream.responses).toHaveLength(100);
    stream.cancel();
    await cluster.put("k");
    await settle();
    expect(read).toHaveBeenCalledTimes(1);
  });

  it("gives previous values to a watch that joins during the shared read", async () => {
    const { backend } = cluster.leader();
    const startRevision = (await cluster.put("l", "old")) + 1;
    await watch([{ key: "l" }]);
    const readEvents = backend.readEvents.bind(backend);
    let finishRead: (() => void) | undefined;
    vi.spyOn(backend, "readEvents").mockImplementationOnce(async (request) => {
      await new Promise<void>((resolve) => {
        finishRead = resolve;
      });
      return readEvents(request);
    });
    // The node seems to be one revision back, so the watch does not wait for the shared read.
    const revisions = { revision: startRevision - 1, compactRevision: -1, isClean: true };
    vi.spyOn(backend, "readRevisions").mockResolvedValueOnce(revisions);
    await cluster.put("l", "new");
    await cluster.world.runUntil(() => finishRead !== undefined);
    const { responses } = await watch([{ key: "l", prevKv: true }]);
    finishRead?.();
    await settle();
    expect(listEvents(responses).map(format)).toEqual(["PUT l=new was old"]);
  });

  it("reports a start from before a restore as compacted", async () => {
    await cluster.run(cluster.leader().node.backup("/backup"));
    const lost = await cluster.put("m");
    await cluster.restore();
    const { responses } = await watch([{ key: "m", startRevision: lost + 1 }, { key: "m" }]);
    const revision = await cluster.put("m");
    await settle();
    expect(revision).toBeGreaterThan(2 ** 32);
    expect(responses).toContainEqual(expect.objectContaining({ compactRevision: revision - 1 }));
    expect(listRevisions(responses, 1n)).toEqual([revision]);
  });

  it("ends the stream when the node closes", async () => {
    const { result } = await watch([{ key: "n" }]);
    await cluster.run(cluster.leader().node.close());
    await expect(cluster.run(result)).rejects.toMatchObject({ code: "OCTOPII_CLOSED" });
  });
});

describe("on three nodes", () => {
  beforeAll(async () => {
    cluster = await startServices(3);
  });

  it("continues each new watch from its created response, among concurrent writes", async () => {
    const { backend } = cluster.leader();
    let acknowledged = 0;
    async function writeMany(): Promise<void> {
      for (let count = 0; count < 15; count++) {
        const { revision } = await backend.txn({ success: [{ requestPut: { key: "a" } }] });
        acknowledged = Math.max(acknowledged, revision);
      }
    }
    const writes = Promise.all([writeMany(), writeMany()]);
    const streams: Response[][] = [];
    for (let count = 0; count < 8; count++) {
      const before = acknowledged;
      const startRevision = count % 2 === 0 ? 0 : 2;
      const { responses } = await watch([{ key: "a", startRevision }], cluster.follower());
      expect(responses[0]?.revision).toBeGreaterThanOrEqual(before);
      streams.push(responses);
    }
    await cluster.run(writes);
    await settle();
    for (const [index, responses] of streams.entries()) {
      const after = index % 2 === 0 ? (responses[0] as Response).revision : 1;
      const expected = Array.from({ length: 31 - after }, (_, step) => after + step + 1);
      expect(listRevisions(responses)).toEqual(expected);
    }
  });

  it.each([false, true])(
    "survives a partition and a snapshot (compacted: %s)",
    async (compacts) => {
      // The leader keeps its log for a follower that has just installed a snapshot.
      const follower = cluster.follower(Number(compacts));
      const isRestored = vi.fn();
      follower.node.cluster.events.once("snapshot:restored", isRestored);
      const old = await watch([{ key: "b" }], follower);
      const fault = cluster.world.network.isolate(follower.name);
      const revisions: number[] = [];
      for (let count = 0; count < 5; count++) revisions.push(await cluster.put("b"));
      const last = revisions.at(-1) as number;
      if (compacts) await cluster.run(cluster.leader().backend.compact(last));
      // The live query that wakes the shared reader fails after 10 seconds without a quorum.
      await cluster.world.runFor(compacts ? 3_000 : 13_000);
      await cluster.run(cluster.leader().node.cluster.snapshot());
      const future = await watch([{ key: "b", startRevision: last }], follower);
      fault.heal();
      await cluster.world.runUntil(() => future.responses.length > 1);
      await settle();
      expect(isRestored).toHaveBeenCalled();
      expect(listRevisions(future.responses)).toEqual([last]);
      expect(listRevisions(old.responses)).toEqual(compacts ? [] : revisions);
      expect(old.responses.at(-1)?.compactRevision).toBe(compacts ? last : undefined);
    },
  );
});
