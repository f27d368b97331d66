import { spawnSync } from "node:child_process";
import { mkdtemp, readdir, readFile, rm, stat } from "node:fs/promises";
import { devNull, tmpdir } from "node:os";
import type { File } from "@octopii/interfaces";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { skipBytes, takeWritablePrefix } from "../src/file-system/node-file.ts";
import { blockingFileSystem, nodeFileSystem as fileSystem } from "../src/index.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-system-`);
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

const bytes = (text: string): Uint8Array => Buffer.from(text);

async function readAll(file: File): Promise<string> {
  const buffer = new Uint8Array(await file.size());
  expect(await file.read(buffer, 0)).toBe(buffer.length);
  return Buffer.from(buffer).toString();
}

describe("files", () => {
  test("creates only missing files and opens only existing ones", async () => {
    const path = `${directory}/file`;
    await expect(fileSystem.open(path, { mode: "readWrite" })).rejects.toMatchObject({
      code: "ENOENT",
    });
    await expect(fileSystem.open(path, { mode: "read" })).rejects.toMatchObject({ code: "ENOENT" });
    await (await fileSystem.open(path, { mode: "create" })).close();
    await expect(fileSystem.open(path, { mode: "create" })).rejects.toMatchObject({
      code: "EEXIST",
    });
    const file = await fileSystem.open(path, { mode: "read" });
    await expect(file.write([bytes("x")], 0)).rejects.toMatchObject({ code: "EBADF" });
    await file.close();
  });

  test.each([fileSystem, blockingFileSystem])(
    "rejects a position that is not a non-negative integer",
    async (system) => {
      const file = await system.open(`${directory}/file`, { mode: "create" });
      await file.write([bytes("head")], 0);
      for (const position of [0.5, Number.NaN, -1]) {
        await expect(file.write([bytes("x")], position)).rejects.toThrow(
          `File position must be a non-negative integer, not ${position}`,
        );
        await expect(file.read(new Uint8Array(1), position)).rejects.toThrow(
          `File position must be a non-negative integer, not ${position}`,
        );
      }
      expect(await readAll(file)).toBe("head");
      await file.close();
    },
  );

  test.each([false, true])(
    "writes, reads, truncates and extends (durable writes: %s)",
    async (durableWrites) => {
      const file = await fileSystem.open(`${directory}/file`, { mode: "create", durableWrites });
      await file.write([bytes("hello"), bytes(""), bytes(" world")], 2);
      await file.write([], 0);
      await file.write([bytes("H")], 2);
      expect(await readAll(file)).toBe("\0\0Hello world");
      const buffer = new Uint8Array(20);
      expect(await file.read(buffer, 8)).toBe(5);
      expect(await file.read(buffer, 100)).toBe(0);
      await file.truncate(4);
      await file.truncate(6);
      await file.sync();
      expect(await readAll(file)).toBe("\0\0He\0\0");
      await file.close();
    },
  );

  test.each([
    ["asynchronous", fileSystem],
    ["blocking", blockingFileSystem],
  ])("writes more bytes than one %s Node.js write accepts", async (_, { open }) => {
    // The pages are never touched, and /dev/null does not read them, so this uses no memory.
    const long = new Uint8Array(2 ** 31 + 5);
    const file = await open(devNull, { mode: "readWrite" });
    await file.write([long], 0);
    await file.write([bytes("x"), long, long, bytes("y")], 0);
    await file.close();
  });

  test("writes more buffers than one writev accepts", async () => {
    const file = await fileSystem.open(`${directory}/file`, { mode: "create" });
    const parts = Array.from({ length: 3000 }, (_, at) => bytes(`${at},`));
    await file.write(parts, 0);
    expect(await readAll(file)).toBe(parts.map((part) => Buffer.from(part).toString()).join(""));
    await file.close();
  });

  test("resumes after a short write", () => {
    const parts = ["abc", "", "de", "f"].map(bytes);
    const rest = Array.from({ length: 7 }, (_, written) =>
      Buffer.concat(skipBytes(parts, written)).toString(),
    );
    expect(rest).toEqual(["abcdef", "bcdef", "cdef", "def", "ef", "f", ""]);
  });

  test("allows a second close() and rejects other calls after it", async () => {
    const file = await fileSystem.open(`${directory}/file`, { mode: "create" });
    await file.close();
    await file.close();
    const closed = { code: "EBADF" };
    await expect(file.write([bytes("x")], 0)).rejects.toMatchObject(closed);
    await expect(file.read(new Uint8Array(1), 0)).rejects.toMatchObject(closed);
    await expect(file.sync()).rejects.toMatchObject(closed);
    await expect(file.truncate(0)).rejects.toMatchObject(closed);
    await expect(file.size()).rejects.toMatchObject(closed);
  });

  test("sets O_DSYNC only for durable writes", async ({ skip }) => {
    skip(process.platform !== "linux", "It needs Linux.");
    const readOpenFlags = async (path: string): Promise<number | null> => {
      for (const descriptor of await readdir("/proc/self/fdinfo")) {
        const target = spawnSync("readlink", [`/proc/${process.pid}/fd/${descriptor}`], {
          encoding: "utf8",
        }).stdout.trim();
        if (target !== path) continue;
        return Number.parseInt(
          /flags:\s+(\d+)/.exec(await readFile(`/proc/self/fdinfo/${descriptor}`, "utf8"))?.[1] ??
            "",
          8,
        );
      }
      return null;
    };
    const durable = await fileSystem.open(`${directory}/durable`, {
      mode: "create",
      durableWrites: true,
    });
    const plain = await fileSystem.open(`${directory}/plain`, { mode: "create" });
    expect((await readOpenFlags(`${directory}/durable`)) ?? 0).toSatisfy(
      (flags: number) => (flags & 0o10000) !== 0,
    );
    expect((await readOpenFlags(`${directory}/plain`)) ?? 0o10000).toSatisfy(
      (flags: number) => (flags & 0o10000) === 0,
    );
    await durable.close();
    await plain.close();
  });

  test("reports a full disk with ENOSPC", async ({ skip }) => {
    skip(process.platform !== "linux", "It needs Linux.");
    const file = await fileSystem.open("/dev/full", { mode: "readWrite" });
    await expect(file.write([bytes("x")], 0)).rejects.toMatchObject({ code: "ENOSPC" });
    await file.close();
  });
});

describe("directories", () => {
  test("rejects instead of hanging when a directory cannot be created", async ({ skip }) => {
    skip(process.platform !== "linux", "It needs Linux.");
    await expect(fileSystem.makeDirectory("/proc/octopii/data")).rejects.toMatchObject({
      code: "ENOENT",
    });
    await expect(fileSystem.makeDirectory("/dev/null")).rejects.toMatchObject({ code: "EEXIST" });
    await expect(fileSystem.makeDirectory("/dev/null/data")).rejects.toMatchObject({
      code: "ENOTDIR",
    });
  });

  test("creates directories that other users cannot enter", async ({ skip }) => {
    skip(process.platform === "win32", "Windows has no POSIX modes.");
    await fileSystem.makeDirectory(`${directory}/a/b`);
    for (const path of ["a", "a/b"])
      expect((await stat(`${directory}/${path}`)).mode & 0o77).toBe(0);
  });

  test("creates parents, lists names in order, and syncs", async () => {
    await fileSystem.makeDirectory(`${directory}/a/b/c`);
    await fileSystem.makeDirectory(`${directory}/a/b/c`);
    for (const name of ["b", "a", "C", "ä", "10", "9"])
      await (await fileSystem.open(`${directory}/a/${name}.x`, { mode: "create" })).close();
    expect(await fileSystem.readDirectory(`${directory}/a`)).toEqual([
      "10.x",
      "9.x",
      "C.x",
      "a.x",
      "b",
      "b.x",
      "ä.x",
    ]);
    await fileSystem.syncDirectory(`${directory}/a`);
    await fileSystem.rename(`${directory}/a/9.x`, `${directory}/a/10.x`);
    await fileSystem.remove(`${directory}/a/C.x`);
    expect(await fileSystem.readDirectory(`${directory}/a`)).toEqual([
      "10.x",
      "a.x",
      "b",
      "b.x",
      "ä.x",
    ]);
    await expect(fileSystem.remove(`${directory}/none`)).rejects.toMatchObject({ code: "ENOENT" });
    await expect(fileSystem.readDirectory(`${directory}/none`)).rejects.toMatchObject({
      code: "ENOENT",
    });
    await expect(fileSystem.syncDirectory(`${directory}/none`)).rejects.toMatchObject({
      code: "ENOENT",
    });
  });
});

test("splits a large write into parts that cover all bytes", () => {
  const long = new Uint8Array(2 ** 30 + 7);
  const buffers = [bytes("a"), long, bytes("b"), long];
  const lengths: number[] = [];
  for (let rest: readonly Uint8Array[] = buffers; rest.length > 0;) {
    const length = takeWritablePrefix(rest).reduce((sum, part) => sum + part.length, 0);
    lengths.push(length);
    rest = skipBytes(rest, length);
  }
  expect(lengths).toEqual([2 ** 30, 2 ** 30, 16]);
  expect(takeWritablePrefix(buffers.slice(0, 1))).toEqual([bytes("a")]);
});
