import { inspect } from "node:util";
import { noopLogger } from "@octopii/common";
import { members } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { recoverCluster, restoreBackup } from "../../src/index.ts";
import { purgeUploadsMethod } from "../../src/protocol/file-methods.ts";
import { defineAlbum, forged, hourMs, notFound, startAlbum } from "./album.ts";
import { createContent, mib, readAll, sha256, slowCopies, startFiles } from "./support.ts";

const invalid = { code: "OCTOPII_INVALID_INPUT" };

it("names equal content equally for every caller, and differently in another cluster", async () => {
  const { run, nodes, connect, upload, node } = await startAlbum();
  const callers = [...nodes, connect()];
  for (const bytes of [createContent(100), createContent(100_000)]) {
    // The first uploads race to log the key.
    const refs = await run(Promise.all(callers.map(({ files }) => files.upload(bytes))));
    const ref = refs[0] as string;
    expect(refs).toEqual(callers.map(() => expect.stringMatching(/^octopii-file-[\da-f]{64}$/)));
    expect(new Set(refs).size).toBe(1);
    expect(ref).not.toContain(sha256(bytes));
    expect(await run(readAll(node(2).files, ref))).toEqual(bytes);
    expect(await run(node(3).files.stat(ref))).toEqual({
      name: ref,
      size: bytes.length,
      checksum: sha256(bytes),
      createdAt: expect.any(Number),
    });
  }
  const other = await startAlbum(undefined, { seed: 2 });
  expect(await other.upload("a")).not.toBe(await upload("a"));
});

it("keeps its key through a snapshot, a lost disk, a restore and a forced recovery", async () => {
  const cluster = await startAlbum();
  const { run, node, upload, set } = cluster;
  const ref = await upload("a");
  await set(1, ref);
  const admin = cluster.connect("admin");
  for (const { address } of members) await run(admin.purgeLogAt(address));
  await cluster.powerCycle([1, 2, 3]);
  cluster.wipe(3);
  await cluster.start(3);
  await cluster.world.runUntil(() => node(3).status().files?.count === 1);
  await cluster.settle();
  expect(await upload("a", node(3))).toBe(ref);
  await run(node(1).backup("/album.backup"));
  await cluster.settle();
  cluster.crash(2, 3);
  const options = { ...cluster.getOptions(1), members: members.slice(0, 1), directory: "/new" };
  await run(restoreBackup("/album.backup", options, cluster.getProcess(1)));
  await cluster.startNode(1, { options });
  expect(`${await run(readAll(node(1).files, ref))}`).toBe("a");
  expect(await upload("a")).toBe(ref);
  cluster.crash(1);
  await run(recoverCluster(cluster.getOptions(2), cluster.getProcess(2).restart()));
  const survivor = await cluster.startNode(2, { options: { members: members.slice(1, 2) } });
  expect(await upload("a", survivor)).toBe(ref);
});

it("shows the key in no log message, event, status or listing", async () => {
  const seen: unknown[] = [];
  const log = (...call: unknown[]) => void seen.push(call);
  const logger = { ...noopLogger, debug: log, info: log, warn: log, error: log };
  const { run, node, upload, events, image } = await startAlbum(1, { dependencies: { logger } });
  await upload("a", node(2));
  const disk = Buffer.concat([...image(1).values()]).toString("latin1");
  const key = /"type":"key","key":"([\da-f]{64})"/.exec(disk)?.[1];
  const listed = await run(node(1).files.list({ prefix: "octopii-file-" }));
  seen.push(events, node(1).status(), listed, await run(node(1).logEntries(1)));
  expect(key).toBeDefined();
  expect(inspect(seen, { depth: null, maxArrayLength: null })).not.toContain(key);
});

it("refuses a reference without a file, and leaves the idempotency key unused", async () => {
  const { run, world, album, node, upload, set } = await startAlbum(1_000);
  const client = album.client(node(2));
  for (const value of [forged, { photos: [forged] }, new Set([forged])])
    await expect(set(1, value)).rejects.toMatchObject(notFound);
  await expect(set(forged, 1)).rejects.toMatchObject(notFound);
  const ref = await upload("a");
  await world.runFor(8_000);
  const store = () => run(client.set([1, ref], { idempotencyKey: "k" }));
  await expect(store()).rejects.toMatchObject(notFound);
  expect(await run(client.get(1))).toBeUndefined();
  await upload("a");
  await store();
  expect(await run(client.get(1))).toBe(ref);
});

it("deletes an upload once its grace and its last record are gone", async () => {
  const { run, world, node, upload, set, remove, exists, countCopies } = await startAlbum(3_000);
  const [shared, abandoned] = [await upload(createContent(60_000)), await upload("b")];
  await run(node(1).files.put("named", createContent(60_000)));
  await set(1, shared);
  await set(2, { shared });
  await world.runFor(2_500);
  expect(await exists(abandoned)).toBe(true);
  await remove(1);
  await world.runFor(12_000);
  expect([await exists(shared), await exists(abandoned)]).toEqual([true, false]);
  await remove(2);
  await world.runFor(2_500);
  expect(await exists(shared)).toBe(true);
  await world.runFor(10_000);
  expect(await exists(shared)).toBe(false);
  expect(countCopies()).toEqual([1, 1, 1]);
});

it("lists an upload only on request, and neither replaces nor deletes it", async () => {
  const { run, connect, upload } = await startAlbum();
  const { files } = connect();
  const ref = await upload("a");
  for (const name of ["a", "octopii-file-z", "z"]) await run(files.put(name, Buffer.from(name)));
  const list = async (prefix: string, more = {}) =>
    (await run(files.list({ prefix, ...more }))).map(({ name }) => name);
  expect(await list("")).toEqual(["a", "octopii-file-z", "z"]);
  expect(await list("octopii-file-")).toEqual([ref, "octopii-file-z"]);
  expect(await list("octopii-file-", { limit: 1 })).toEqual([ref]);
  expect(await list("octopii-file-", { after: ref })).toEqual(["octopii-file-z"]);
  await expect(files.put(ref, Buffer.from("b"), { replace: true })).rejects.toThrow(TypeError);
  const replace: object = { replace: true };
  await expect(files.upload(Buffer.from("b"), replace)).rejects.toThrow(TypeError);
  await expect(run(files.delete(ref))).rejects.toMatchObject(invalid);
  await expect(files.upload(Buffer.from("bb"), { maxBytes: 1 })).rejects.toThrow("maxBytes");
});

it("resumes a read although another upload has replaced the file's ID", async () => {
  const cluster = await startAlbum();
  const { run, upload, node, settle } = cluster;
  const bytes = createContent(3 * mib);
  const ref = await upload(bytes);
  const client = cluster.connect();
  const stream = await run(client.files.open(ref));
  await upload(bytes, node(2));
  await settle();
  cluster.crash(1);
  expect(sha256(Buffer.concat(await run(stream.toArray())))).toBe(sha256(bytes));
});

it("sends an upload to another member although a frozen one has its end", async () => {
  const { run, world, connect, getProcess, upload } = await startAlbum();
  const client = connect();
  const ref = await upload("a", client);
  getProcess(1).pause();
  expect(await run(client.files.upload(Buffer.from("a")))).toBe(ref);
  getProcess(1).resume();
  await world.runFor(2_000);
  expect(`${await run(readAll(client.files, ref))}`).toBe("a");
});

it("passes the prefix of references to authorize", async () => {
  const authorize = vi.fn((_peer: unknown, operation: string) => operation !== "readFile");
  const settings = { dependencies: { allowFileClients: true, authorize } };
  const { run, connect, upload } = await startAlbum(undefined, settings);
  const client = connect();
  const ref = await upload("a", client);
  const denied = { code: "OCTOPII_PERMISSION_DENIED" };
  await expect(run(client.files.open(ref))).rejects.toMatchObject(denied);
  expect(authorize).toHaveBeenCalledWith(expect.anything(), "putFile", "octopii-file-");
  expect(authorize).toHaveBeenCalledWith(expect.anything(), "readFile", ref);
  await expect(upload("a", connect("read-only"))).rejects.toMatchObject(denied);
  await expect(run(client.purgeUploads())).rejects.toMatchObject(denied);
});

it("needs a typed machine", async () => {
  const plain = await startFiles({ dependencies: { allowFileClients: true } });
  for (const { files } of [plain.follower(), plain.connect()])
    await expect(plain.run(files.upload(Buffer.from("a")))).rejects.toMatchObject({
      code: "OCTOPII_STATE_MACHINE_MISMATCH",
      message: expect.stringContaining("files.put()"),
    });
});

it.each([-48 * hourMs, 48 * hourMs])("ignores a receiver's clock that is off by %i", async (ms) => {
  const { run, world, node, getProcess, upload, connect, stepClocks } = await startAlbum();
  getProcess(2).stepWallClock(ms);
  await upload("a", node(2));
  await upload(createContent(60_000), node(2));
  const admin = connect("admin");
  await stepClocks(24 * hourMs - 60_000);
  expect(await run(admin.purgeUploads())).toEqual({ deletedCount: 0, youngCount: 2 });
  await stepClocks(120_000);
  await world.runFor(1_000);
  expect(await run(admin.purgeUploads())).toEqual({ deletedCount: 2, youngCount: 0 });
});

it("keeps an upload that was made while a wrong clock held the cluster's time back", async () => {
  const cluster = await startAlbum();
  cluster.getProcess(2).stepWallClock(-48 * hourMs);
  cluster.crash(3);
  await cluster.powerCycle([1, 2]);
  await cluster.upload("a");
  await cluster.start(3);
  await cluster.world.runFor(3_000);
  expect(await cluster.run(cluster.connect("admin").purgeUploads())).toMatchObject({
    deletedCount: 0,
  });
});

it("deletes an upload that was made while every clock was a year ahead", async () => {
  const { world, stepClocks, upload, exists } = await startAlbum(5_000);
  await stepClocks(8_760 * hourMs);
  const ref = await upload("a");
  await stepClocks(-8_760 * hourMs);
  await world.runFor(3_000);
  expect(await exists(ref)).toBe(true);
  await world.runFor(20_000);
  expect(await exists(ref)).toBe(false);
});

it("starts the grace when the copies are complete", async () => {
  const { run, upload, connect } = await startAlbum(3_000, { options: slowCopies });
  await upload(createContent(mib));
  expect(await run(connect("admin").purgeUploads())).toEqual({ deletedCount: 0, youngCount: 1 });
});

it("purges the unused uploads that are past their grace, through any member", async () => {
  const cluster = await startAlbum();
  const { run, upload, set, exists, connect, image } = cluster;
  const [used, unused] = [await upload("a"), await upload("the erased content")];
  await set(1, used);
  await cluster.stepClocks(25 * hourMs);
  const young = await upload("c");
  const admin = connect("admin");
  await run(admin.purgeLogAt("n2:7000"));
  expect([await exists(used), await exists(unused), await exists(young)]).toEqual([
    true,
    false,
    true,
  ]);
  expect(Buffer.concat([...image(2).values()]).includes("the erased content")).toBe(false);
  expect(await run(admin.purgeUploads())).toEqual({ deletedCount: 0, youngCount: 1 });
  const counts = await run(admin.purgeUploads({ ignoreGrace: true }));
  expect(counts).toEqual({ deletedCount: 1, youngCount: 0 });
  expect([await exists(used), await exists(young)]).toEqual([true, false]);
  await expect(admin.purgeUploads({ ignoreGrace: "no" as never })).rejects.toThrow(TypeError);
});

it("ignores the grace only once every member can, and forwards that to the leader", async () => {
  const dependencies = (id: number) => ({ maxClusterVersion: id === 3 ? 3 : 4 });
  const cluster = await startAlbum(undefined, { dependencies });
  const { run, upload, exists } = cluster;
  const ref = await upload("a");
  const admin = cluster.connect("admin");
  const purging = admin.purgeUploads({ ignoreGrace: true });
  await expect(run(purging)).rejects.toThrow(/cluster version 4.*Octopii: 3\./);
  expect(await exists(ref)).toBe(true);
  const forwarded = admin.call(purgeUploadsMethod, true, { address: "n2:7000" });
  expect(await run(forwarded)).toEqual({ deletedCount: 1, youngCount: 0 });
});

it.each([0, 20_000])("accepts a lost upload while a state of %i rows has it", async (count) => {
  const cluster = await startAlbum();
  const { run, world, node, album, upload, set, remove } = cluster;
  await run(album.client(node(1)).fill(count));
  const ref = await upload(createContent(60_000));
  await set(1, ref);
  await expect(set(2, forged)).rejects.toMatchObject(notFound);
  await cluster.settle();
  for (const { id } of members)
    cluster.getProcess(id).disk.flipByte(`${cluster.listCopies(id)}`, 9);
  await expect(run(readAll(node(1).files, ref))).rejects.toThrow("damaged");
  await world.runUntil(() => node(1).status().files?.lostCount === 1);
  expect(await run(node(1).files.delete(ref))).toBe(true);
  await set(1, { ref, title: "Edited" });
  await set(2, ref);
  await run(node(1).transferLeadership(2));
  await set(3, ref);
  await expect(set(4, forged)).rejects.toMatchObject(notFound);
  for (const id of [1, 2, 3]) await remove(id);
  await run(node(2).transferLeadership(3));
  await expect(set(1, ref)).rejects.toMatchObject(notFound);
});

it.each([0, 20_000])("follows a migration of %i rows, and refuses none", async (count) => {
  const cluster = await startAlbum(2_000);
  const { run, world, node, album, upload, set, exists } = cluster;
  await run(album.client(node(1)).fill(count));
  const [moved, dropped] = [await upload("a"), await upload("b")];
  await set(1, moved);
  await set(2, dropped);
  const next = defineAlbum(2_000, ({ rows }) => {
    rows
      .set(3, `/files/${rows.get(1)}`)
      .set(4, forged)
      .delete(1);
    rows.delete(2);
  });
  for (const { id } of members) await cluster.restart(id, next.create);
  await run(next.client(node(1)).set([5, forged]));
  await world.runFor(10_000);
  expect([await exists(moved), await exists(dropped)]).toEqual([true, false]);
});
