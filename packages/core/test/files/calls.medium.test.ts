import { PassThrough, Readable } from "node:stream";
import { noopLogger } from "@octopii/common";
import { createRpc } from "@octopii/rpc";
import { asClient } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, vi } from "vitest";
import type { Files } from "../../src/index.ts";
import { encodeFileEntry } from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import type { PutProgress } from "../../src/types/files.ts";
import { createContent, mib, readAll, sha256, slowCopies, startFiles } from "./support.ts";

const dependencies = { allowFileClients: true };
const small = createContent(100);
const large = createContent(2 * mib + 17, 1);

async function setUp(caller: string, options = {}) {
  const cluster = await startFiles({ dependencies, options });
  const { files } =
    caller === "client" ? cluster.connect() : cluster[caller as "leader" | "follower"]();
  /** Expects the put to fail, and to leave neither a name nor a copy. */
  const expectRefusal = async (put: Promise<unknown>, error: object) => {
    await expect(cluster.run(put)).rejects.toMatchObject(error);
    await cluster.world.runFor(4_000);
    expect(await cluster.run(files.list())).toEqual([]);
    expect(cluster.countCopies()).toEqual([0, 0, 0]);
  };
  return { ...cluster, files, expectRefusal };
}

describe.each(["leader", "follower", "client"])("files on a %s", (caller) => {
  it("puts, describes, lists, reads and deletes files", async () => {
    const { run, files, nodes, settle, world, countCopies } = await setUp(caller);
    const sizes = [0, 1, 48 * 1024, 48 * 1024 + 1, mib, mib + 1];
    for (const size of sizes) {
      const content = createContent(size);
      const info = await run(files.put(`a/${size}`, content));
      expect(info).toEqual({
        name: `a/${size}`,
        size,
        checksum: sha256(content),
        createdAt: expect.any(Number),
      });
      expect(await run(files.stat(info.name))).toEqual(info);
      for (const one of [files, ...nodes.map((node) => node.files)])
        expect(sha256(await run(readAll(one, info.name)))).toBe(info.checksum);
    }
    await run(files.put("\ufeff../b", small));
    const list = async (options: Parameters<Files["list"]>[0]) =>
      (await run(files.list(options))).map(({ name }) => name);
    expect(await list({ limit: 2 })).toEqual(["a/0", "a/1"]);
    expect(await list({ prefix: "a/1", after: "a/1" })).toEqual(["a/1048576", "a/1048577"]);
    expect(await list({ after: "b" })).toEqual(["\ufeff../b"]);
    expect(await run(files.delete("a/1"))).toBe(true);
    expect(await run(files.delete("a/1"))).toBe(false);
    expect(await run(files.stat("a/1"))).toBeUndefined();
    await expect(run(files.open("a/1"))).rejects.toMatchObject({
      code: "OCTOPII_CORE_FILE_NOT_FOUND",
    });
    await settle();
    await world.runFor(2_000);
    expect(countCopies()).toEqual([6, 6, 6]);
  });

  it("takes streams, also one that reuses its buffer, and reads ranges", async () => {
    const { run, files } = await setUp(caller);
    async function* reuse() {
      const buffer = Buffer.alloc(10_000);
      for (let at = 0; at < large.length; at += buffer.length)
        yield buffer.subarray(0, large.copy(buffer, 0, at));
    }
    const web = new ReadableStream({
      start(controller) {
        controller.enqueue(large);
        controller.close();
      },
    });
    const puts = [reuse(), web, Readable.from([large])].map((one) => files.put("f", one));
    for (const info of await run(Promise.all(puts))) expect(info.checksum).toBe(sha256(large));
    for (const [start, end] of [
      [0, 0],
      [mib - 1, mib],
      [2 * mib, 9 * mib],
      [3 * mib, 4 * mib],
    ] as const)
      expect(await run(readAll(files, "f", { start, end }))).toEqual(
        large.subarray(start, end + 1),
      );
  });

  it("replaces other content only on request, while a reader keeps the old", async () => {
    const { run, files, world, settle, countCopies } = await setUp(caller);
    await run(files.put("f", large));
    await settle();
    await expect(run(files.put("f", small))).rejects.toMatchObject({
      code: "OCTOPII_CORE_FILE_EXISTS",
      outcome: "failed",
    });
    const old = await run(files.open("f"));
    await run(files.put("f", small, { replace: true }));
    await world.runFor(3_000);
    expect(sha256(Buffer.concat(await run(old.toArray())))).toBe(old.file.checksum);
    expect(old.file.size).toBe(large.length);
    expect(await run(readAll(files, "f"))).toEqual(small);
    await world.runFor(2_000);
    expect(countCopies()).toEqual([1, 1, 1]);
  });

  it("reports each member's progress, and outlasts its timeout while it moves", async () => {
    const { run, files } = await setUp(caller, slowCopies);
    const events: PutProgress[] = [];
    const onProgress = (event: PutProgress) => events.push(event);
    await run(files.put("f", large.subarray(0, mib), { timeoutMs: 2_000, onProgress }));
    const moving = events.filter(({ bytes }) => bytes > 0 && bytes < mib);
    expect(new Set(moving.map(({ member }) => member)).size).toBeGreaterThanOrEqual(2);
    expect(events.filter(({ isDurable }) => isDurable).length).toBeGreaterThanOrEqual(2);
  });

  it("leaves nothing after a failing source, a chunk of text or an abort", async () => {
    const { files, expectRefusal, sleep } = await setUp(caller, slowCopies);
    async function* send(then: () => Promise<unknown>) {
      yield large;
      yield (await then()) as Uint8Array;
    }
    const failure = new Error("The upload broke.");
    await expectRefusal(
      files.put(
        "f",
        send(() => Promise.reject(failure)),
      ),
      failure,
    );
    await expectRefusal(
      files.put(
        "f",
        send(async () => "text"),
      ),
      { name: "TypeError" },
    );
    for (const source of [send(() => new Promise(() => undefined)), large]) {
      const stop = new AbortController();
      void sleep(1_000).then(() => stop.abort());
      await expectRefusal(files.put("f", source, { signal: stop.signal }), { name: "AbortError" });
    }
  });

  it("refuses a file that the disks cannot take, and still runs deletes", async () => {
    const { files, expectRefusal, getProcess, run } = await setUp(caller, { minFreeBytes: mib });
    await run(files.put("f", small));
    for (const id of [1, 2, 3]) getProcess(id).disk.configure({ capacityBytes: 3.5 * mib });
    expect(await run(files.delete("f"))).toBe(true);
    await expectRefusal(files.put("f", large), { code: "OCTOPII_NO_SPACE", outcome: "failed" });
  });
});

it("refuses invalid names, sources and options, and closes the source", async () => {
  const { files } = await setUp("leader");
  const source = Readable.from([small]);
  await expect(files.put("é".repeat(513), source)).rejects.toMatchObject({
    code: "OCTOPII_TOO_LARGE",
  });
  expect(source.destroyed).toBe(true);
  for (const call of [
    () => files.put("", small),
    () => files.put("\ud800", small),
    () => files.put("f", "text" as never),
    () => files.put("f", small, { overwrite: true } as never),
    () => files.open("f", { start: 2, end: 1 }),
    () => files.list({ limit: 10_001 }),
    () => files.stat(1 as never),
  ])
    await expect(call()).rejects.toMatchObject({ code: "OCTOPII_INVALID_ARGUMENT" });
});

it("creates no folder and reports nothing in a cluster without files", async () => {
  const { files, run, world, getProcess, leader } = await setUp("leader");
  expect(await run(files.list())).toEqual([]);
  await world.runFor(3_000);
  expect(getProcess(leader().id).disk.listDirectory("/data")).not.toContain("blobs");
  expect(leader().status().files).toBeUndefined();
});

it("queues a burst of puts", async () => {
  const { files, run, settle, nodes } = await setUp("follower");
  await run(Promise.all(Array.from({ length: 600 }, (_, at) => files.put(`${at}`, small))));
  await settle();
  for (const node of nodes)
    expect(node.status().files).toMatchObject({ count: 600, missingCount: 0, isComplete: true });
});

it("fails a whole queue of puts within two timeouts of an outage", async () => {
  const { files, run, world, crash, nodes, leader } = await setUp("leader");
  await run(files.put("first", small));
  for (const { id } of nodes.filter((one) => one !== leader())) crash(id);
  let failures = 0;
  for (let at = 0; at < 300; at++)
    files.put(`${at}`, small, { timeoutMs: 1_000 }).catch(() => failures++);
  await world.runFor(2_200);
  expect(failures).toBe(300);
  await expect(run(files.put("f", small))).rejects.toMatchObject({ outcome: "failed" });
});

it("removes a deleted file while the scrub is reading it", async () => {
  const { files, run, world, countCopies } = await setUp("leader");
  await run(files.put("f", createContent(16 * mib)));
  await world.runFor(60_000);
  await run(files.delete("f"));
  await world.runFor(1_800);
  expect(countCopies()).toEqual([0, 0, 0]);
});

describe("a client's upload", () => {
  async function startUpload() {
    const cluster = await setUp("client");
    await cluster.run(cluster.files.list());
    await cluster.world.runFor(500);
    const source = new PassThrough();
    source.write(large);
    const put = cluster.files.put("f", source);
    put.catch(() => undefined);
    await cluster.world.runFor(1_000);
    return { ...cluster, source, put, receiver: cluster.countCopies().indexOf(1) + 1 };
  }

  it("outlasts a pause that costs its node the leadership", async () => {
    const { run, world, getProcess, source, put, receiver } = await startUpload();
    getProcess(receiver).pause();
    await world.runFor(800);
    getProcess(receiver).resume();
    source.end();
    expect(await run(put)).toMatchObject({ checksum: sha256(large) });
  });

  it("is known to have failed if its node dies before the source ends", async () => {
    const { run, crash, put, receiver } = await startUpload();
    crash(receiver);
    await expect(run(put)).rejects.toMatchObject({ outcome: "failed" });
  });
});

it("continues a client's download on another member", async () => {
  const { files, run, settle, crash } = await setUp("client");
  const content = createContent(12 * mib);
  await run(files.put("f", content));
  await settle();
  const stream = await run(files.open("f"));
  crash(1);
  expect(sha256(Buffer.concat(await run(stream.toArray())))).toBe(sha256(content));
});

it("publishes no part of the upload of a client that dies", async () => {
  const { files, world, run, leader, countCopies } = await setUp("client");
  async function* source() {
    yield large;
    await new Promise(() => undefined);
  }
  void files.put("f", source());
  await world.runFor(1_000);
  expect(countCopies()).toEqual([1, 0, 0]);
  world.processes().at(-1)?.crash();
  await world.runFor(3_000);
  expect([await run(leader().files.list()), countCopies()]).toEqual([[], [0, 0, 0]]);
});

it("moves files with a small maxEntryBytes", async () => {
  const { files, run } = await setUp("client", { maxEntryBytes: 4_096 });
  await run(files.put("f", large));
  expect(sha256(await run(readAll(files, "f")))).toBe(sha256(large));
});

describe("permissions", () => {
  const denied = { code: "OCTOPII_PERMISSION_DENIED", outcome: "failed" };

  it("admits only administrators without allowFileClients", async () => {
    const { connect, run } = await startFiles();
    await run(connect("admin").files.put("f", small));
    const { files } = connect();
    for (const call of [
      () => files.put("g", large),
      () => files.open("f"),
      () => files.stat("f"),
      () => files.list(),
      () => files.delete("f"),
    ])
      await expect(run<unknown>(call())).rejects.toMatchObject({
        ...denied,
        message: expect.stringContaining("allowFileClients"),
      });
  });

  it("checks a listing of missing files as `listFiles`, and logs no backup", async () => {
    const calls: string[] = [];
    const authorize = (_peer: unknown, operation: string) => calls.push(operation) > 0;
    const warn = vi.fn();
    const { connect, run, leader } = await startFiles({
      dependencies: { authorize, logger: { ...noopLogger, warn } },
    });
    const address = leader().status().address as string;
    expect(await run(connect("admin").listMissingFilesAt(address))).toEqual([]);
    await expect(run(connect().listMissingFilesAt(address))).rejects.toMatchObject(denied);
    expect(calls).toContain("listFiles");
    expect(calls).not.toContain("backup");
    expect(warn.mock.calls.filter(([fields]) => fields.operation === "backup")).toEqual([]);
  });

  it("follows the role, and passes the name to authorize()", async () => {
    const authorize = (_peer: unknown, _operation: string, name = "") => !name.startsWith("secret");
    const { connect, run, leader } = await startFiles({
      dependencies: { ...dependencies, authorize },
    });
    for (const name of ["f", "secret"]) await run(leader().files.put(name, small));
    const [reader, writer] = [connect("read-only").files, connect().files];
    expect(await run(readAll(reader, "f"))).toEqual(small);
    for (const call of [
      () => reader.put("g", small),
      () => reader.delete("f"),
      () => writer.open("secret"),
      () => writer.list({ prefix: "secret" }),
      () => writer.delete("secret"),
    ])
      await expect(run<unknown>(call())).rejects.toMatchObject(denied);
  });

  it("lets no client propose a file entry", async () => {
    const { world, run } = await startFiles({ dependencies });
    const process = world.process("client", { identity: asClient("admin") });
    const connection = await run(process.transport.connect("n1:7000"));
    const entry = encodeFileEntry({ type: "delete", id: "5-0123456789abcdef" });
    const rpc = createRpc({ clock: process.clock, scheduler: process.scheduler });
    await expect(run(rpc.client(connection).call(proposeMethod, entry))).rejects.toThrow(
      "cannot be proposed directly",
    );
  });
});
