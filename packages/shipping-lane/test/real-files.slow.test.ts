import { execFileSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:net";
import type { FileSystem } from "@octopii/interfaces";
import { nodeFileSystem } from "@octopii/system";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { findProgram } from "../../../tools/shared/find-program.ts";
import { createShippingLane, type SendOptions } from "../src/index.ts";
import { captureError, content } from "./support/harness.ts";
import { TransportHarness } from "./support/transport-harness.ts";

const bytes = content(4_000_000);
const modeOf = (path: string): number => fs.statSync(path).mode & 0o7777;
// The mkfifo of Git for Windows creates a shortcut file instead of a FIFO.
const lacksMkfifo = process.platform === "win32" || findProgram("mkfifo") === null;
const mkfifo = (path: string): void => void execFileSync("mkfifo", [path]);

/** Sends `source` to `destination` in an inbox that allows replacing. */
async function setUp(fileSystem: FileSystem = nodeFileSystem) {
  const harness = await TransportHarness.open("memory");
  onTestFinished(() => harness.close());
  const inbox = `${harness.directory}/in`;
  const source = `${harness.directory}/f`;
  fs.mkdirSync(inbox);
  fs.writeFileSync(source, bytes);
  const receiving = { onProgress: (): void => undefined, result: Promise.resolve<unknown>(null) };
  harness.receiver.onOffer = (offer) => {
    const onProgress = (): void => receiving.onProgress();
    receiving.result = captureError(
      offer.saveTo(`${inbox}/${offer.name}`, { replace: true, onProgress }),
    );
  };
  const connection = await harness.dial();
  const lane = createShippingLane({ fileSystem });
  const send = (options: SendOptions = {}) => lane.sendFile(connection, source, options);
  /** Runs `action` when the receiver has written the first chunk. */
  const onFirstChunk = (action: () => void): void => {
    receiving.onProgress = () => {
      receiving.onProgress = () => undefined;
      action();
    };
  };
  return {
    inbox,
    source,
    destination: `${inbox}/f`,
    lane,
    connection,
    receiving,
    send,
    onFirstChunk,
  };
}

describe("attributes", () => {
  it.each([
    ["600", "600"],
    ["400", "400"],
    ["777", "755"],
    ["7755", "755"],
  ])("publishes mode %s as %s, and stages it privately", async (mode, expected) => {
    const { inbox, source, destination, send, onFirstChunk } = await setUp();
    fs.chmodSync(source, mode);
    let staged: number[] = [];
    onFirstChunk(() => {
      staged = fs.readdirSync(inbox).map((name) => modeOf(`${inbox}/${name}`));
    });
    await send();
    expect(modeOf(destination).toString(8)).toBe(expected);
    expect(staged).toEqual([modeOf(source) & 0o600]);
  });

  it.each(["1700000000.1234565", "0", "-86400.5"])("preserves the time %s", async (time) => {
    const { source, destination, send } = await setUp();
    fs.utimesSync(source, time, time);
    await send();
    const toMicroseconds = (path: string) => fs.statSync(path, { bigint: true }).mtimeNs / 1_000n;
    expect(toMicroseconds(destination)).toBe(toMicroseconds(source));
  });

  it("never widens the mode of a replaced file", async () => {
    const { source, destination, send, lane, connection, onFirstChunk } = await setUp();
    fs.chmodSync(source, 0o755);
    fs.writeFileSync(destination, "old", { mode: 0o600 });
    await send();
    expect(modeOf(destination)).toBe(0o600);
    await lane.sendBytes(connection, bytes, { name: "f" });
    expect(modeOf(destination)).toBe(0o600);
    onFirstChunk(() => fs.chmodSync(destination, 0o400));
    await send();
    expect(modeOf(destination)).toBe(0o400);
  });
});

it("stores a name of 255 bytes", async () => {
  const { inbox, send } = await setUp();
  const name = "語".repeat(85);
  await send({ name });
  expect(fs.readdirSync(inbox)).toEqual([name]);
});

it("replaces a symbolic link without writing to its target", async () => {
  const { source, destination, send } = await setUp();
  const target = `${source}.target`;
  fs.writeFileSync(target, "old");
  fs.symlinkSync(target, destination);
  await send();
  expect(fs.lstatSync(destination).size).toBe(bytes.length);
  expect(fs.readFileSync(target, "utf8")).toBe("old");
});

describe.each<[string, (path: string) => unknown]>([
  ["a FIFO", mkfifo],
  ["a directory", (path) => fs.mkdirSync(path)],
  ["a link to a device", (path) => fs.symlinkSync("/dev/null", path)],
  [
    "a socket",
    (path) => {
      const server = createServer().listen(path);
      onTestFinished(() => void server.close());
      return once(server, "listening");
    },
  ],
])("%s", (_, create) => {
  beforeEach(({ skip }) => skip(create === mkfifo && lacksMkfifo, "It needs a POSIX mkfifo."));

  it("is rejected as the source", async () => {
    const { source, send } = await setUp();
    fs.rmSync(source);
    await create(source);
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_SOURCE_FAILED" });
  });

  it("is rejected if it replaces the source after the check", async () => {
    const open: FileSystem["open"] = async (path, options) => {
      fs.rmSync(path);
      await create(path);
      return nodeFileSystem.open(path, options);
    };
    const { send } = await setUp({ ...nodeFileSystem, open });
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_SOURCE_FAILED" });
  });

  it("is not replaced, even if it appears during the transfer", async () => {
    const { inbox, destination, send, onFirstChunk, receiving } = await setUp();
    onFirstChunk(() => create(destination));
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    await receiving.result;
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect([fs.readdirSync(inbox), fs.statSync(destination).isFile()]).toEqual([["f"], false]);
  });
});

it("ignores a FIFO that is named like a partial file", async ({ skip }) => {
  skip(lacksMkfifo, "It needs a POSIX mkfifo.");
  const { inbox, send } = await setUp();
  mkfifo(`${inbox}/.octopii-lane-1-${"0".repeat(32)}-${Date.now()}-00`);
  await send();
  expect(fs.readdirSync(inbox)).toEqual(["f"]);
});

it.each<[string, (path: string) => void]>([
  [
    "overwritten and its time is restored",
    (path) => {
      fs.writeFileSync(path, "new", { flag: "r+" });
      fs.utimesSync(path, 1_000, 1_000);
    },
  ],
  [
    "replaced",
    (path) => {
      fs.writeFileSync(`${path}.new`, bytes);
      fs.utimesSync(`${path}.new`, 1_000, 1_000);
      fs.renameSync(`${path}.new`, path);
    },
  ],
  ["removed", (path) => fs.rmSync(path)],
  ["appended to", (path) => fs.appendFileSync(path, "x")],
  ["truncated", (path) => fs.truncateSync(path, 10)],
])("publishes nothing if the source is %s", async (_, change) => {
  // Change the file after its first read, so that the test does not depend on buffer sizes.
  let isChanged = false;
  const open: FileSystem["open"] = async (path, options) => {
    const file = await nodeFileSystem.open(path, options);
    const read: typeof file.read = (buffer, position) => {
      if (position > 0 && !isChanged) {
        isChanged = true;
        change(path);
      }
      return file.read(buffer, position);
    };
    return { ...file, read };
  };
  const { inbox, source, send, receiving } = await setUp({ ...nodeFileSystem, open });
  fs.utimesSync(source, 1_000, 1_000);
  const expected = { code: "OCTOPII_LANE_SOURCE_CHANGED", outcome: "failed" };
  await expect(send()).rejects.toMatchObject(expected);
  expect(await receiving.result).toMatchObject(expected);
  expect(fs.readdirSync(inbox)).toEqual([]);
});
