import { Readable } from "node:stream";
import { ChunkReader } from "@octopii/common";
import { expect, it } from "vitest";
import { decodeEnvelope, encodeFileEntry } from "../../src/protocol/envelope.ts";
import type { FileEntry, PutEntry, StageEntry } from "../../src/protocol/file-entry.ts";
import { encodeCatalog, FileCatalog } from "../../src/replication/file-catalog.ts";
import { maxRecentPuts } from "../../src/replication/recent-puts.ts";

const stage = (tag: number, name = "f", digit = "a"): StageEntry => ({
  type: "stage",
  tag: String(tag).padStart(16, "0"),
  name,
  size: 1,
  checksum: digit.repeat(64),
  createdAt: 0,
  node: 1,
});

function setUp() {
  const catalog = new FileCatalog();
  const apply = (entry: FileEntry) => catalog.apply(catalog.index + 1, entry) as string;
  const publish = (id: string, replace = false) =>
    apply({ type: "publish", id, replace, size: 1, checksum: "a".repeat(64) });
  return { catalog, apply, publish };
}

const restore = (catalog: FileCatalog, chunks: Iterable<Uint8Array>) =>
  catalog.restore(new ChunkReader(Readable.from(chunks)));

it("lets no resent entry affect a later put", () => {
  const { catalog, apply, publish } = setUp();
  const first = apply(stage(1));
  expect(apply(stage(1))).toBe(first);
  expect([publish(first), publish(first)]).toEqual([first, first]);
  apply({ type: "drop", id: first });
  expect(catalog.find("f")?.id).toBe(first);
  apply({ type: "delete", id: first });
  const second = apply(stage(2));
  apply({ type: "delete", id: second });
  expect(publish(second)).toBe(second);
  expect([publish(first, true), apply({ type: "delete", id: first })]).toEqual(["", ""]);
  expect([catalog.listStaged(), catalog.listPublished()]).toMatchObject([[], [{ id: second }]]);
});

it("drops a file that conflicts, and gives equal content its new ID", () => {
  const { catalog, apply, publish } = setUp();
  const [first, other, equal] = [apply(stage(1)), apply(stage(2, "f", "b")), apply(stage(3))];
  expect([publish(first), publish(other), publish(equal)]).toEqual([first, "exists", equal]);
  expect([first, other, equal].map((id) => catalog.isGone(id))).toEqual([true, true, false]);
  expect([catalog.count, catalog.bytes]).toEqual([1, 1]);
});

it("encodes a view that later entries do not change, and never goes back", async () => {
  const { catalog, apply, publish } = setUp();
  expect([...encodeCatalog(catalog.view())]).toEqual([]);
  for (let tag = 0; tag < 1_200; tag++) publish(apply(stage(tag, `\ufeff${tag}`)));
  const id = apply(stage(1_200));
  const view = catalog.view();
  publish(id);
  const copy = new FileCatalog();
  await restore(copy, encodeCatalog(view));
  expect([copy.index, copy.listStaged()]).toEqual([view.index, view.staged]);
  expect(copy.listPublished()).toEqual([...view.published]);
  expect([copy.count, catalog.count]).toEqual([1_200, 1_201]);
  expect([copy.isStaged(id), copy.bytes]).toEqual([true, 1_200]);
  await restore(catalog, encodeCatalog(view));
  expect(catalog.apply(view.index, stage(1_200))).toBeNull();
  expect(catalog.find("f")?.id).toBe(id);
});

it("rejects an entry before cluster version 2, or with an ID that is a path", () => {
  expect(decodeEnvelope(encodeFileEntry(stage(1)), 1).kind).toBe("malformed");
  expect(decodeEnvelope(encodeFileEntry({ type: "drop", id: "../log" })).kind).toBe("malformed");
});

const put = (tag: number, name: string, after: number): PutEntry => ({
  ...stage(tag, name),
  type: "put",
  replace: true,
  after,
  bytes: Buffer.of(7),
});

it("applies a put once, also after a snapshot, and refuses one that it may have forgotten", async () => {
  const { catalog, apply } = setUp();
  const [deleted, kept] = [apply(put(1, "deleted", 0)), apply(put(2, "kept", 0))];
  apply({ type: "delete", id: deleted });
  const copy = new FileCatalog();
  await restore(copy, encodeCatalog(catalog.view()));
  expect([copy.apply(4, put(1, "deleted", 0)), copy.count]).toEqual([deleted, 1]);
  for (let tag = 3; tag < 3 + maxRecentPuts; tag++) apply(put(tag, "other", catalog.index));
  await restore(copy, encodeCatalog(catalog.view()));
  for (const one of [catalog, copy]) {
    const resent = [put(1, "deleted", 0), put(2, "kept", 0)];
    expect(resent.map((entry) => one.apply(one.index + 1, entry))).toEqual(["stale", kept]);
    expect(one.count).toBe(2);
  }
});

it("rejects a put entry before cluster version 3, or with the wrong length", () => {
  const data = encodeFileEntry(put(1, "f", 0));
  expect(decodeEnvelope(data, 3)).toMatchObject({ entry: { name: "f", bytes: { 0: 7 } } });
  expect(decodeEnvelope(data, 2).kind).toBe("malformed");
  for (let length = 6; length < data.length; length++)
    expect(decodeEnvelope(data.subarray(0, length)).kind).toBe("malformed");
});

it("applies a later put that has the tag of an earlier one", () => {
  const { catalog, apply } = setUp();
  apply(put(1, "a", 0));
  const second = apply(put(1, "b", 1));
  expect([apply(put(1, "b", 1)), catalog.find("b")?.id]).toEqual([second, second]);
  expect(catalog.count).toBe(2);
});

it("keeps the first key, and takes no named file for an upload, also in a snapshot", async () => {
  const { catalog, apply, publish } = setUp();
  const [named, upload] = ["b", "a"].map((digit) => `octopii-file-${digit.repeat(64)}`);
  publish(apply(stage(1, named)));
  for (const digit of "12") apply({ type: "key", key: digit.repeat(64) });
  publish(apply({ ...stage(2, upload), uploadedAt: 0 }));
  const copy = new FileCatalog();
  await restore(copy, encodeCatalog(catalog.view()));
  for (const one of [catalog, copy]) {
    expect(one.uploadKey).toBe("1".repeat(64));
    expect(one.cloneUploads().keysArray()).toEqual([upload]);
    expect(one.list("").map(({ name }) => name)).toEqual([named]);
    expect(one.listPublished().map(({ name }) => name)).toEqual([named, upload]);
  }
});
