import { createHash, type Hash } from "node:crypto";
import fs from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { IncomingProtocol } from "../src/protocol/incoming-protocol.ts";
import { OutgoingProtocol } from "../src/protocol/outgoing-protocol.ts";
import { captureError, content, fingerprint, LaneHarness } from "./support/harness.ts";
import { TransportHarness } from "./support/transport-harness.ts";

describe("on simulated disks", () => {
  const files = { a: content(10), "s/empty": content(0), "s/t/big": content(600_000) };

  async function setUp() {
    const harness = await LaneHarness.open(1, { chunkBytes: 16_384 });
    await harness.wait(harness.a.fileSystem.makeDirectory("/out/s/t"));
    await harness.wait(harness.a.fileSystem.makeDirectory("/out/void"));
    for (const [path, bytes] of Object.entries(files)) await harness.put(`/out/${path}`, bytes);
    const send = async (options = {}) => {
      harness.receiver.onOffer = async (offer) => {
        await offer.saveTo(`/in/${offer.name}`, { recursive: true });
      };
      return harness.wait(harness.sender.sendDirectory(await harness.connect(), "/out", options));
    };
    const expectDurable = async (): Promise<void> => {
      await harness.restart({ unsynced: "lose" });
      for (const [path, bytes] of Object.entries(files))
        expect(fingerprint(harness.cached(`/in/out/${path}`))).toBe(fingerprint(bytes));
      expect(await harness.wait(harness.b.fileSystem.readDirectory("/in/out/void"))).toEqual([]);
    };
    return { harness, send, expectDurable };
  }

  it("makes every entry durable, and reports the progress of the whole", async () => {
    const { send, expectDurable } = await setUp();
    const progress: unknown[] = [];
    const result = await send({ onProgress: (update: unknown) => progress.push(update) });
    expect(result).toEqual({ files: 3, bytes: 600_010, resumedBytes: 0, skipped: [] });
    expect(progress.at(-1)).toEqual({ transferredBytes: 600_010, totalBytes: 600_010 });
    await expectDurable();
    expect(await send()).toEqual({ files: 3, bytes: 600_010, resumedBytes: 600_010, skipped: [] });
  });

  it("resumes inside a file after an interruption", async () => {
    const { harness, send, expectDurable } = await setUp();
    const onProgress = ({ transferredBytes }: { transferredBytes: number }): void => {
      if (transferredBytes > 100_000) void harness.sender.close();
    };
    await expect(send({ onProgress })).rejects.toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
    harness.sender = harness.lane(harness.a);
    expect((await send()).resumedBytes).toBeGreaterThan(100_000);
    await expectDurable();
  });

  it("hashes a large file once on each side", async () => {
    const { send } = await setUp();
    const prototype = Object.getPrototypeOf(createHash("sha256")) as Hash;
    const original = prototype.update as (this: Hash, data: unknown) => Hash;
    // The receiver frees each chunk, so its length is known only during the call.
    let hashedBytes = 0;
    const update = vi.spyOn(prototype, "update").mockImplementation(function (this: Hash, data) {
      if (typeof data !== "string") hashedBytes += Buffer.byteLength(data);
      return original.call(this, data);
    });
    onTestFinished(() => update.mockRestore());
    await send({ filter: (path: string) => path !== "a" });
    expect(Math.round(hashedBytes / 600_000)).toBe(2);
  });

  // The first pass over the file has three reads.
  it.each([
    ["during its first read", 2, "SOURCE_CHANGED"],
    ["between its reads", 4, "SOURCE_CHANGED"],
    ["during its second read", 10, "SOURCE_CHANGED"],
    ["between its reads, but keeps its version", 4, "CORRUPT"],
  ])("does not publish a large file that changes %s", async (_name, nth, code) => {
    const { harness, send } = await setUp();
    const { fileSystem } = harness.a;
    const writer = await harness.wait(fileSystem.open("/out/s/t/big", { mode: "readWrite" }));
    const stats = await harness.wait(writer.stat());
    const [open, stat] = [fileSystem.open.bind(fileSystem), fileSystem.stat.bind(fileSystem)];
    if (code === "CORRUPT")
      fileSystem.stat = async (path, options) =>
        path === "/out/s/t/big" ? stats : stat(path, options);
    let reads = 0;
    fileSystem.open = async (path, options) => {
      const file = await open(path, options);
      const read = file.read.bind(file);
      file.read = async (buffer, position) => {
        if (path === "/out/s/t/big" && ++reads === nth) await writer.write([content(9)], 599_000);
        return read(buffer, position);
      };
      return file;
    };
    await expect(send()).rejects.toMatchObject({ code: `OCTOPII_LANE_${code}`, outcome: "failed" });
    await harness.world.runFor(1_000);
    expect(await harness.wait(harness.b.fileSystem.readDirectory("/in/out/s/t"))).toEqual([]);
  });

  /** Adds 20 sibling directories with a child each. The receiver takes 100 ms to create one. */
  async function setUpSiblings(onStart: (path: string) => void = () => undefined) {
    const { harness, send } = await setUp();
    for (let at = 0; at < 20; at += 1)
      await harness.wait(harness.a.fileSystem.makeDirectory(`/out/${at}/child`));
    const { fileSystem, scheduler } = harness.b;
    const makeDirectory = fileSystem.makeDirectory.bind(fileSystem);
    const running = new Set<string>();
    const overlaps: string[][] = [];
    fileSystem.makeDirectory = async (path) => {
      onStart(path);
      running.add(path);
      overlaps.push([...running]);
      await new Promise<void>((resolve) => scheduler.setTimer(100, resolve));
      await makeDirectory(path);
      running.delete(path);
    };
    return { harness, send, running, overlaps };
  }

  it("creates sibling directories together, but after their parents", async () => {
    const { send, overlaps } = await setUpSiblings();
    await send();
    expect(Math.max(...overlaps.map((paths) => paths.length))).toBe(8);
    for (const paths of overlaps)
      expect(new Set(paths.map((path) => path.split("/").length)).size).toBe(1);
  });

  it("creates directories whose names may collide one at a time", async () => {
    const { harness, send, overlaps } = await setUpSiblings();
    await harness.wait(harness.a.fileSystem.makeDirectory("/out/VOID"));
    await send();
    expect(Math.max(...overlaps.map((paths) => paths.length))).toBe(1);
  });

  it.each(["fails", "is cancelled"])("waits for the siblings if a batch %s", async (how) => {
    const controller = new AbortController();
    let started = 0;
    const { harness, running } = await setUpSiblings(() => {
      if (++started !== 5) return;
      if (how === "fails") throw Object.assign(new Error("EIO"), { code: "EIO" });
      controller.abort();
    });
    const outcomes: unknown[] = [];
    harness.receiver.onOffer = async (offer) => {
      const options = { recursive: true, signal: controller.signal };
      const error = await captureError(offer.saveTo("/in/out", options));
      outcomes.push({ hasFailed: error !== null, running: running.size });
    };
    const sending = harness.sender.sendDirectory(await harness.connect(), "/out");
    await expect(harness.wait(sending)).rejects.toThrow();
    await harness.world.runFor(1_000);
    expect(outcomes).toEqual([{ hasFailed: true, running: 0 }]);
    // The root and the first eight siblings.
    expect(started).toBe(9);
  });

  it("cleans up the partial files in subdirectories", async () => {
    const { harness, send } = await setUp();
    const onProgress = ({ transferredBytes }: { transferredBytes: number }): void => {
      if (transferredBytes > 100_000) void harness.sender.close();
    };
    await captureError(send({ onProgress }));
    await harness.wait(harness.receiver.close());
    expect(await harness.wait(harness.receiver.cleanUp("/in"))).toBe(1);
    expect(await harness.wait(harness.b.fileSystem.readDirectory("/in/out/s/t"))).toEqual([]);
  });

  it("times out if a small file hangs", async () => {
    const { harness, send } = await setUp();
    harness.a.fileSystem.open = () => new Promise(() => undefined);
    const options = { noProgressTimeoutMs: 1_000, filter: (path: string) => path === "a" };
    await expect(send(options)).rejects.toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
  });

  it("fsyncs a file that it skips", async () => {
    const { harness, send, expectDurable } = await setUp();
    await harness.wait(harness.b.fileSystem.makeDirectory("/in/out/s/t"));
    const file = await harness.wait(
      harness.b.fileSystem.open("/in/out/s/t/big", { mode: "create" }),
    );
    await harness.wait(file.write([files["s/t/big"]], 0));
    expect((await send()).resumedBytes).toBe(600_000);
    await expectDurable();
  });

  it("sends small files in batches, and only those that differ", async () => {
    const { harness, send } = await setUp();
    const small = Array.from({ length: 100 }, (_, at) => content(at, at));
    for (const [at, bytes] of small.entries())
      if (at % 3 === 0) await harness.put(`/out/s/${at}`, bytes);
    const { bytes: present } = await send();
    for (const [at, bytes] of small.entries())
      if (at % 3 !== 0) await harness.put(`/out/s/${at}`, bytes);
    const before = harness.sender.stats().sent;
    expect(await send()).toEqual({
      files: 103,
      bytes: 604_960,
      resumedBytes: present,
      skipped: [],
    });
    expect(harness.sender.stats().sent - before).toBe(4);
    await harness.restart({ unsynced: "lose" });
    for (const [at, bytes] of small.entries())
      expect(fingerprint(harness.cached(`/in/out/s/${at}`))).toBe(fingerprint(bytes));
  });

  it.each([0, 1, 2, 3, 4, 5, 6, 7])("fails cleanly and resumes if fsync %i fails", async (nth) => {
    const { harness, send, expectDurable } = await setUp();
    const { fileSystem } = harness.b;
    let count = 0;
    const fail = (sync: () => Promise<void>) =>
      count++ === nth ? Promise.reject(Object.assign(new Error("EIO"), { code: "EIO" })) : sync();
    const [open, syncDirectory] = [fileSystem.open, fileSystem.syncDirectory];
    fileSystem.syncDirectory = (path) => fail(() => syncDirectory.call(fileSystem, path));
    fileSystem.open = async (path, options) => {
      const file = await open.call(fileSystem, path, options);
      const sync = file.sync.bind(file);
      return Object.assign(file, { sync: () => fail(sync) });
    };
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
    await harness.world.runFor(1_000);
    expect(await harness.wait(harness.receiver.cleanUp("/in"))).toBe(0);
    await send();
    await expectDurable();
  });

  it.each([0, 1, 2, 3])("is durable if repeated after directory fsync %i failed", async (skip) => {
    const { harness, send, expectDurable } = await setUp();
    harness.disk.failNext("syncDirectory", { code: "EIO", path: "/in", skip });
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
    await harness.world.runFor(1_000);
    await send();
    await expectDurable();
  });

  it("skips files that it has no permission to write", async ({ skip }) => {
    skip(process.platform === "win32", "Windows can fsync only a writable handle.");
    const { harness, send } = await setUp();
    await send();
    const { fileSystem } = harness.b;
    const open = fileSystem.open.bind(fileSystem);
    fileSystem.open = (path, options) =>
      options.mode === "read" ? open(path, options) : Promise.reject(new Error("EACCES"));
    expect((await send()).resumedBytes).toBe(600_010);
  });

  it("applies maxBytes to each file, not to the batch", async () => {
    const { harness } = await setUp();
    await harness.put("/out/b", content(10));
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/in/out", { recursive: true, maxBytes: 10 });
    };
    const sending = harness.sender.sendDirectory(await harness.connect(), "/out");
    await expect(harness.wait(sending)).rejects.toMatchObject({ code: "OCTOPII_LANE_TOO_LARGE" });
    expect(harness.cached("/in/out/b")).toEqual(content(10));
  });
});

describe("on a real disk", () => {
  async function setUp(options = { recursive: true, replace: true }) {
    const harness = await TransportHarness.open("memory");
    onTestFinished(() => harness.close());
    const at = (path: string): string => `${harness.directory}/${path}`;
    for (const path of ["d/s", "in", "outside"]) fs.mkdirSync(at(path), { recursive: true });
    fs.writeFileSync(at("d/s/f"), "new", { mode: 0o700 });
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo(at(`in/${offer.name}`), options);
    };
    const connection = await harness.dial();
    const send = () => captureError(harness.lane().sendDirectory(connection, at("d")));
    return { at, send, receiver: harness.receiver };
  }

  it("compares content, not size and time, and leaves an equal file in place", async () => {
    const { at, send } = await setUp();
    expect(await send()).toBeNull();
    const { ino, mode } = fs.statSync(at("in/d/s/f"));
    expect(mode).toBe(fs.statSync(at("d/s/f")).mode);
    expect(await send()).toBeNull();
    expect(fs.statSync(at("in/d/s/f")).ino).toBe(ino);
    fs.writeFileSync(at("in/d/s/f"), "old");
    for (const path of ["d/s/f", "in/d/s/f"]) fs.utimesSync(at(path), 1, 1);
    expect(await send()).toBeNull();
    expect(fs.readFileSync(at("in/d/s/f"), "utf8")).toBe("new");
  });

  it.each(["in/d", "in/d/s", "in/d/s/f"])("does not write through a link at %s", async (link) => {
    const { at, send } = await setUp();
    fs.mkdirSync(at(link.slice(0, -2)), { recursive: true });
    fs.symlinkSync(at("outside"), at(link), "junction");
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect(fs.readdirSync(at("outside"))).toEqual([]);
  });

  it("does not read through a link that replaces a subdirectory after the listing", async () => {
    const { at, send, receiver } = await setUp();
    fs.writeFileSync(at("outside/f"), "key");
    const save = receiver.onOffer;
    receiver.onOffer = (offer) => {
      if (offer.entries?.[0]?.path === "") {
        fs.renameSync(at("d/s"), at("moved"));
        fs.symlinkSync(at("outside"), at("d/s"), "junction");
      }
      return save?.(offer);
    };
    expect(await send()).toMatchObject({
      code: "OCTOPII_LANE_SOURCE_CHANGED",
      details: { relativePath: "s/f" },
    });
    expect(fs.readdirSync(at("in/d/s"))).toEqual([]);
  });

  it("keeps a different file unless the receiver sets replace", async () => {
    const { at, send } = await setUp({ recursive: true, replace: false });
    expect(await send()).toBeNull();
    fs.writeFileSync(at("in/d/s/f"), "old");
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect(fs.readFileSync(at("in/d/s/f"), "utf8")).toBe("old");
  });

  it("is rejected unless the receiver sets recursive", async () => {
    const { at, send } = await setUp({ recursive: false, replace: true });
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_REJECTED" });
    expect(fs.readdirSync(at("in"))).toEqual([]);
  });
});

describe.each([
  ["POSIX", []],
  ["Windows", ["a\\..\\x", "C:/x", "a/NUL", "a/.. /x"]],
])("a %s receiver", (system, ownPaths) => {
  it.each(["../x", "a/../../x", "/etc/x", "a//x", ...ownPaths])("rejects the path %s", (path) => {
    const entries = [{ path, size: null, attributes }];
    const transfer = { id: content(16), name: "d", size: 0, chunkBytes: 1, metadata: {}, entries };
    const frame = new OutgoingProtocol("b", 0).offer(transfer).subarray(4);
    const isWindows = system === "Windows";
    expect(() => new IncomingProtocol("a").offer(frame, isWindows)).toThrow("invalid name");
  });
});

const attributes = { permissions: 0o644, modifiedAtMs: 0 };
const file = { path: "f", size: 300_000, checksum: "", attributes };
it.each([
  ["too large", 600_000, [file, file]],
  ["size differs", 0, [file, file]],
  ["entries are invalid", 0, [file, { ...file, size: -300_000 }]],
  ["entries are invalid", 300_000, [{ ...file, attributes: undefined as never }]],
  ["entries are invalid", 0, [{ path: "", size: null, target: "a", attributes }]],
  ["entries are invalid", 0, [{ path: "a", size: null, target: 1 as never, attributes }]],
  ["entries are invalid", 0, [{ path: "", size: null, summary: {} as never, attributes }]],
])("a receiver rejects a hostile batch: %s", (problem, size, entries) => {
  const transfer = { id: content(16), name: "d", size, chunkBytes: 1, metadata: {}, entries };
  const frame = new OutgoingProtocol("b", size).offer(transfer).subarray(4);
  expect(() => new IncomingProtocol("a").offer(frame, false)).toThrow(problem);
});

it("a receiver removes setuid, setgid and sticky from the entries", () => {
  const special = { ...file, size: 0, attributes: { ...attributes, permissions: 0o7755 } };
  const entries = [special, { ...special, size: null }];
  const transfer = { id: content(16), name: "d", size: 0, chunkBytes: 1, metadata: {}, entries };
  const frame = new OutgoingProtocol("b", 0).offer(transfer).subarray(4);
  const offer = new IncomingProtocol("a").offer(frame, false);
  expect(offer.entries?.map((entry) => entry.attributes.permissions)).toEqual([0o755, 0o755]);
});
