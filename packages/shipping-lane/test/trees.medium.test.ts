import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { Semaphore } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { nodeFileSystem } from "@octopii/system";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { OnProgress, SaveResult, SendDirectoryOptions } from "../src/index.ts";
import { isSafeLink } from "../src/name.ts";
import { type BatchContext, prepareBatch, saveLinks } from "../src/receiver/batch-files.ts";
import type { SaveOptions } from "../src/transfer.ts";
import { content, LaneHarness } from "./support/harness.ts";
import { TransportHarness } from "./support/transport-harness.ts";

/** Creates the part of a context that `prepareBatch` and `saveLinks` use. */
function createContext(fileSystem: FileSystem, linkLock = new Semaphore(1)): BatchContext {
  const directories = {
    async track(_path: string, _creator: unknown, write: () => unknown) {
      await write();
    },
  };
  const { signal } = new AbortController();
  const context = { fileSystem, linkLock, directories, signal, onWork: () => undefined };
  return context as unknown as BatchContext;
}

/** Returns the type, mode, time and content of every entry. */
function describeTree(path: string): unknown {
  const stats = fs.lstatSync(path, { bigint: true });
  const attributes = [stats.mode.toString(8), stats.mtimeMs];
  if (stats.isSymbolicLink()) return [attributes, fs.readlinkSync(path)];
  if (stats.isFile()) return [attributes, fs.readFileSync(path, "utf8")];
  return [attributes, fs.readdirSync(path).map((name) => [name, describeTree(`${path}/${name}`)])];
}

describe("on a real disk", () => {
  beforeEach(({ skip }) => skip(process.platform === "win32", "Windows has no POSIX modes"));

  async function setUp() {
    const harness = await TransportHarness.open("memory");
    onTestFinished(() => {
      execFileSync("chmod", ["-R", "u+w", harness.directory]);
      return harness.close();
    });
    const at = (path: string): string => `${harness.directory}/${path}`;
    for (const path of ["d/s", "in", "outside"]) fs.mkdirSync(at(path), { recursive: true });
    fs.writeFileSync(at("d/s/f"), "new");
    for (const path of ["d", "d/s", "d/s/f"]) fs.chmodSync(at(path), 0o755);
    const connection = await harness.dial();
    const saved: SaveResult[] = [];
    const sender = harness.lane();
    const send = (save: SaveOptions, options: SendDirectoryOptions = {}) => {
      harness.receiver.onOffer = async (offer) => {
        saved.push(await offer.saveTo(at(`in/${offer.name}`), { recursive: true, ...save }));
      };
      return sender.sendDirectory(connection, at("d/."), options);
    };
    const mode = (path: string): number => fs.lstatSync(at(path)).mode & 0o7777;
    const expectEqual = (): void => expect(describeTree(at("in/d"))).toEqual(describeTree(at("d")));
    return { at, send, saved, mode, expectEqual, sender, connection, receiver: harness.receiver };
  }

  it.each([false, true])(
    "copies modes, times, links and names with replace %s",
    async (replace) => {
      const { at, send, expectEqual } = await setUp();
      for (const name of ["Icon\r", "a\\x2db"]) fs.writeFileSync(at(`d/${name}`), name);
      for (const [name, target] of ["f", "../s/", "./missing", ".."].entries())
        fs.symlinkSync(target, at(`d/s/${name}`));
      for (const name of ["first", "second"]) {
        fs.chmodSync(at("d/s"), 0o755);
        fs.writeFileSync(at(`d/s/${name}`), name);
        fs.chmodSync(at("d/s"), 0o555);
        await send({ replace, links: true, maxPermissions: 0o777 });
        expectEqual();
      }
    },
  );

  it("changes the modes of existing entries only with replace", async () => {
    const { at, send, mode, expectEqual } = await setUp();
    await send({});
    fs.chmodSync(at("in/d/s"), 0o700);
    fs.chmodSync(at("d/s/f"), 0o600);
    await send({});
    expect([mode("in/d/s"), mode("in/d/s/f")]).toEqual([0o700, 0o755]);
    expect((await send({ replace: true })).resumedBytes).toBe(3);
    expectEqual();
    fs.writeFileSync(at("d/s/f"), "newer");
    fs.chmodSync(at("d/s/f"), 0o755);
    await send({ replace: true });
    expectEqual();
  });

  it.each([
    [0o700, 0o755],
    [0o755, 0o700],
  ])("keeps a tree of mode %i private in an empty target of mode %i", async (source, target) => {
    const { at, send, mode } = await setUp();
    fs.mkdirSync(at("in/d"));
    fs.chmodSync(at("in/d"), target);
    fs.chmodSync(at("d"), source);
    await send({});
    expect(mode("in/d")).toBe(0o700);
  });

  it("reports a directory that keeps a wider mode than its source", async () => {
    const { at, mode } = await setUp();
    const attributes = { permissions: 0o700, modifiedAtMs: 0 };
    const entries = [false, true].map((isFinal) => ({ path: "", size: null, attributes, isFinal }));
    const { unchanged } = await prepareBatch(createContext(nodeFileSystem), {
      root: at("d"),
      entries,
      replace: false,
      links: false,
      maxPermissions: 0o777,
    });
    expect([unchanged, mode("d")]).toEqual([[at("d")], 0o755]);
  });

  it("grants only maxPermissions, also to a kept file and to a single file", async () => {
    const { at, send, mode, sender, connection } = await setUp();
    for (const path of ["d/s", "d/s/f"]) fs.chmodSync(at(path), 0o6777);
    for (const maxPermissions of [0o750, 0o700]) {
      await send({ replace: true, maxPermissions });
      await sender.sendFile(connection, at("d/s/f"));
      for (const path of ["in/d/s", "in/d/s/f", "in/f"]) expect(mode(path)).toBe(maxPermissions);
    }
  });

  it("lets only the owner write by default", async () => {
    const { at, send, mode, sender, connection, receiver } = await setUp();
    for (const path of ["d/s", "d/s/f"]) fs.chmodSync(at(path), 0o777);
    await send({});
    await sender.sendFile(connection, at("d/s/f"));
    receiver.onRequest = (request) => request.sendFile(at("d/s/f"));
    await sender.fetchFile(connection, "f", at("in/g"));
    await sender.fetchFile(connection, "f", at("in/h"), { maxPermissions: 0o770 });
    for (const path of ["in/d/s", "in/d/s/f", "in/f", "in/g"]) expect(mode(path)).toBe(0o755);
    expect(mode("in/h")).toBe(0o770);
  });

  it("keeps the mode of a hard-linked older copy", async () => {
    const { at, send, mode } = await setUp();
    await send({});
    fs.linkSync(at("in/d/s/f"), at("outside/f"));
    fs.chmodSync(at("d/s/f"), 0o600);
    await send({ replace: true });
    expect([mode("in/d/s/f"), mode("outside/f")]).toEqual([0o600, 0o755]);
  });

  it("replaces links without following them", async () => {
    const { at, send, expectEqual } = await setUp();
    fs.writeFileSync(at("d/file"), "new");
    fs.symlinkSync("s", at("d/link"));
    fs.mkdirSync(at("in/d"));
    for (const name of ["s", "file", "link"]) fs.symlinkSync(at("outside"), at(`in/d/${name}`));
    const before = describeTree(at("outside"));
    await expect(send({ links: true })).rejects.toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    await send({ links: true, replace: true, maxPermissions: 0o777 });
    expectEqual();
    expect(describeTree(at("outside"))).toEqual(before);
  });

  it.each(["file", "link"])("saves no %s below a parent that became a link", async (type) => {
    const { at, send } = await setUp();
    fs.writeFileSync(at("d/g"), "new");
    if (type === "link") {
      fs.rmSync(at("d/s/f"));
      fs.symlinkSync("../outside", at("d/s/f"));
    }
    // The application moves the tree while a batch is open, and another tree takes its place.
    const onProgress: OnProgress = ({ transferredBytes }) => {
      if (transferredBytes === 0 || fs.existsSync(at("live"))) return;
      fs.renameSync(at("in/d"), at("live"));
      fs.mkdirSync(at("in/d"));
      fs.symlinkSync(".", at("in/d/s"));
    };
    await expect(send({ links: true, onProgress })).rejects.toMatchObject({
      code: "OCTOPII_LANE_EXISTS",
    });
    expect(fs.readdirSync(at("in/d"))).toEqual(["g", "s"]);
  });

  it("creates no link through a link of a concurrent batch after the tree moved", async () => {
    const { at } = await setUp();
    const linkLock = new Semaphore(1);
    const save = (fileSystem: FileSystem, path: string, target: string) => {
      const attributes = { permissions: 0o777, modifiedAtMs: 0 };
      const entries = [{ path, target, size: null, attributes }];
      return saveLinks(
        createContext(fileSystem, linkLock),
        { root: at("d"), entries, replace: true, links: true, maxPermissions: 0o777 },
        "temporary",
      );
    };
    let rival = Promise.resolve();
    const makeSymbolicLink = async (target: string, path: string): Promise<void> => {
      fs.renameSync(at("d"), at("live"));
      fs.mkdirSync(at("d"));
      rival = save(nodeFileSystem, "s", ".");
      await vi.waitUntil(() => linkLock.waiting > 0 || fs.existsSync(at("d/s")));
      fs.symlinkSync(target, path);
    };
    const racing = save({ ...nodeFileSystem, makeSymbolicLink }, "s/up", "..");
    await expect(racing).rejects.toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
    await rival;
    await expect(save(nodeFileSystem, "s/up", "..")).rejects.toMatchObject({
      code: "OCTOPII_LANE_EXISTS",
    });
    expect(fs.readdirSync(at("d"))).toEqual(["s"]);
  });

  it("lets only the owner write to the copy of a sticky directory", async () => {
    const { at, send, mode } = await setUp();
    fs.chmodSync(at("d"), 0o777);
    fs.chmodSync(at("d/s"), 0o1777);
    await send({ maxPermissions: 0o777 });
    expect([mode("in/d"), mode("in/d/s")]).toEqual([0o777, 0o755]);
  });

  it("saves a single file over a dangling link only with replace", async () => {
    const { at, send, sender, connection } = await setUp();
    fs.symlinkSync("../outside/f", at("in/f"));
    await send({});
    await expect(sender.sendFile(connection, at("d/s/f"))).rejects.toMatchObject({
      code: "OCTOPII_LANE_EXISTS",
    });
    await send({ replace: true });
    await sender.sendFile(connection, at("d/s/f"));
    expect(fs.lstatSync(at("in/f")).isFile()).toBe(true);
    expect(fs.readdirSync(at("outside"))).toEqual([]);
  });

  it("keeps the writes of a program that has an equal file open", async () => {
    const { at, send, sender, connection } = await setUp();
    await send({});
    const log = fs.openSync(at("in/log"), "a");
    onTestFinished(() => fs.closeSync(log));
    await sender.sendBytes(connection, new Uint8Array(0), { name: "log" });
    fs.writeSync(log, "line");
    expect(fs.readFileSync(at("in/log"), "utf8")).toBe("line");
  });

  it("never replaces a directory with a link", async () => {
    const { at, send } = await setUp();
    fs.symlinkSync("s", at("d/link"));
    fs.mkdirSync(at("in/d/link"), { recursive: true });
    await expect(send({ links: true, replace: true })).rejects.toMatchObject({
      code: "OCTOPII_LANE_EXISTS",
    });
  });

  it.each([false, true])("fails for each missing link with links %s", async (links) => {
    const { at, send, saved } = await setUp();
    fs.symlinkSync("../outside", at("d/away"));
    fs.symlinkSync("s", at("d/near"));
    execFileSync("mkfifo", [at("d/pipe")]);
    fs.writeFileSync(at("d/.octopii-lane-1"), "");
    const missing = links ? ["away"] : ["away", "near"];
    await expect(send({ links })).rejects.toMatchObject({
      code: "OCTOPII_LANE_REJECTED",
      details: { failedEntries: missing.map((path) => ({ path })) },
    });
    expect(saved.filter(({ directory }) => directory)).toEqual([]);
    expect(fs.readdirSync(at("in/d"))).toEqual(links ? ["near", "s"] : ["s"]);
    expect((await send({ links }, { filter: (path) => !missing.includes(path) })).skipped).toEqual([
      { path: ".octopii-lane-1", reason: "partial-file" },
      { path: "pipe", reason: "special-file" },
    ]);
  });

  it("sends the other entries beside one that cannot be replaced", async () => {
    const { at, send, saved, mode } = await setUp();
    for (const name of ["a", "config", "z"]) fs.writeFileSync(at(`d/${name}`), "new");
    fs.mkdirSync(at("in/d/config"), { recursive: true });
    fs.chmodSync(at("in/d"), 0o700);
    await expect(send({ replace: true })).rejects.toMatchObject({
      code: "OCTOPII_LANE_EXISTS",
      details: { failedEntries: [{ path: "config" }] },
    });
    for (const name of ["a", "s/f", "z"])
      expect(fs.readFileSync(at(`in/d/${name}`), "utf8")).toBe("new");
    expect(saved.filter(({ directory }) => directory)).toEqual([]);
    expect(mode("in/d")).toBe(0o700);
  });

  it("lists a tree again if a file moves into a directory that was read", async () => {
    const { at, send } = await setUp();
    fs.mkdirSync(at("d/new/today"), { recursive: true });
    fs.writeFileSync(at("d/new/today/job"), "job");
    const filter = (path: string): boolean => {
      if (path === "s/f" && !fs.existsSync(at("d/s/job")))
        fs.renameSync(at("d/new/today/job"), at("d/s/job"));
      return true;
    };
    await send({}, { filter });
    expect(fs.readdirSync(at("in/d/s"))).toEqual(["f", "job"]);
  });

  it("sends nothing of a tree that keeps gaining entries, unless the filter excludes them", async () => {
    const { at, send } = await setUp();
    let count = 0;
    const filter = (path: string): boolean => {
      if (path === "s") fs.writeFileSync(at(`d/${count++}.log`), "");
      return true;
    };
    await expect(send({}, { filter })).rejects.toThrow('most recently "2.log"');
    expect(fs.existsSync(at("in/d"))).toBe(false);
    await send({}, { filter: (path) => filter(path) && !path.endsWith(".log") });
  });

  it("does not enter a directory that the filter excludes", async () => {
    const { at, send } = await setUp();
    fs.writeFileSync(at("d/kept"), "");
    const filter = vi.fn(async (path: string) => path !== "s");
    await send({}, { filter });
    expect(filter.mock.calls).toEqual([["kept"], ["s"]]);
    expect(fs.readdirSync(at("in/d"))).toEqual(["kept"]);
  });

  it.each([
    ["a synchronous", (path: string) => (path === "s" ? false : undefined)],
    ["an asynchronous", async (path: string) => (path === "s" ? false : undefined)],
  ])("sends nothing if %s filter returns undefined", async (_, filter) => {
    const { at, send } = await setUp();
    fs.writeFileSync(at("d/kept"), "");
    await expect(send({}, { filter: filter as never })).rejects.toThrow(
      'filter("kept"): its result must be true or false, not undefined',
    );
    expect(fs.existsSync(at("in/d"))).toBe(false);
  });

  it("copies enough small files to use a thread, and replaces a changed one", async () => {
    const { at, send } = await setUp();
    for (let size = 0; size < 40; size++) fs.writeFileSync(at(`d/${size}`), content(size, size));
    await send({ maxPermissions: 0o777 });
    expect(describeTree(at("in/d"))).toEqual(describeTree(at("d")));
    fs.writeFileSync(at("d/7"), "changed");
    await expect(send({})).rejects.toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    await send({ replace: true, maxPermissions: 0o777 });
    expect(describeTree(at("in/d"))).toEqual(describeTree(at("d")));
  });
});

describe("on simulated disks", () => {
  async function setUp() {
    const harness = await LaneHarness.open();
    const saved: SaveResult[] = [];
    harness.receiver.onOffer = async (offer) => {
      saved.push(await offer.saveTo("/in/out", { recursive: true, replace: true, links: true }));
    };
    const send = async () =>
      harness.wait(harness.sender.sendDirectory(await harness.connect(), "/out"));
    const disk = (name: "a" | "b") => harness[name].fileSystem as Required<FileSystem>;
    return { harness, saved, send, disk };
  }

  it("reports completion once, with the last batch, and not after a failure", async () => {
    const { harness, saved, send, disk } = await setUp();
    for (let at = 0; at < 70; at++) await harness.wait(disk("a").makeDirectory(`/out/${at}`));
    await harness.put("/out/f", content(5));
    await harness.wait(disk("a").makeSymbolicLink("../f", "/out/0/link"));
    await harness.put("/out/.octopii-lane-1", content(1));
    harness.disk.failNext("write", { code: "EIO" });
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
    await send();
    expect(saved.filter(({ directory }) => directory)).toHaveLength(1);
    expect(saved.at(-1)?.directory).toEqual({
      files: 1,
      bytes: 5,
      resumedBytes: 0,
      skippedEntries: 1,
    });
    await harness.restart({ unsynced: "lose" });
    expect(await harness.wait(disk("b").readSymbolicLink("/in/out/0/link"))).toBe("../f");
  });

  it.each([5, 600_000])("passes over a busy file of %i bytes", async (size) => {
    const { harness, send, disk } = await setUp();
    await harness.put("/out/busy", content(size));
    await send();
    await harness.wait(disk("a").remove("/out/busy"));
    for (const name of ["busy", "other"]) await harness.put(`/out/${name}`, content(size, 2));
    const rename = disk("b").rename.bind(disk("b"));
    disk("b").rename = (from, to) =>
      to.endsWith("/busy") ? Promise.reject({ code: "EBUSY" }) : rename(from, to);
    await expect(send()).rejects.toMatchObject({
      message: expect.stringContaining("cannot be replaced (EBUSY)"),
      details: { failedEntries: [{ path: "busy" }] },
    });
    expect(harness.cached("/in/out/other")).toHaveLength(size);
  });

  it("completes concurrent transfers of a tree with links", async () => {
    const { harness, disk } = await setUp();
    await harness.wait(disk("a").makeSymbolicLink("f", "/out/link"));
    const connection = await harness.connect();
    const sends = [1, 2, 3].map(() => harness.sender.sendDirectory(connection, "/out"));
    await harness.wait(Promise.all(sends));
    expect(await harness.wait(disk("b").readSymbolicLink("/in/out/link"))).toBe("f");
  });

  it("stores names that differ in case if the receiver distinguishes them", async () => {
    const { harness, send, disk } = await setUp();
    for (const name of ["aB", "Ab", "ab"]) await harness.put(`/out/${name}`, content(1));
    await send();
    expect((await send()).resumedBytes).toBe(3);
    expect(await harness.wait(disk("b").readDirectory("/in/out"))).toEqual(["Ab", "aB", "ab"]);
  });

  it.each(["file", "directory"])("rejects a %s that collides on the receiver", async (type) => {
    const { harness, send, disk } = await setUp();
    for (const path of ["/out/X", "/out/x"])
      if (type === "file") await harness.put(path, content(1));
      else await harness.wait(disk("a").makeDirectory(path));
    const stat = disk("b").stat.bind(disk("b"));
    disk("b").stat = (path, options) => stat(path.replace("/x", "/X"), options);
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_NAME_INVALID" });
    expect(await harness.wait(disk("b").readDirectory("/in/out"))).toEqual(["X"]);
  });

  it.each([
    { path: "link/up", target: ".." },
    { path: "link/directory" },
    { path: "link", isFinal: true },
  ])("rejects the hostile entry $path", async (entry) => {
    const { harness, disk } = await setUp();
    await harness.wait(disk("b").makeSymbolicLink(".", "/in/link"));
    const entries = [{ ...entry, size: null, attributes: { permissions: 0o777, modifiedAtMs: 0 } }];
    const preparing = prepareBatch(createContext(disk("b")), {
      root: "/in",
      entries,
      replace: true,
      links: true,
      maxPermissions: 0o777,
    });
    await expect(harness.wait(preparing)).rejects.toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
  });
});

it.each(["", "/x", "../..", ".//../../x", "x/..", "../x/../y", "../.\u200c.", "x\0", "\ufffd"])(
  "rejects the target %j of the link a/b",
  (target) => {
    expect(isSafeLink("a/b", target, false)).toBe(false);
  },
);

it.each(["..\\..", "C:/x", "../.. "])("rejects the target %j only on Windows", (target) => {
  expect([isSafeLink("a/b", target, false), isSafeLink("a/b", target, true)]).toEqual([
    true,
    false,
  ]);
});
