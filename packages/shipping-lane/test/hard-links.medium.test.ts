import fs from "node:fs";
import type { File } from "@octopii/interfaces";
import { describe, expect, it, onTestFinished } from "vitest";
import { content, fingerprint, LaneHarness } from "./support/harness.ts";
import { TransportHarness } from "./support/transport-harness.ts";

describe.each([
  ["a file", 600_000],
  ["a directory", 100],
  ["a directory", 600_000],
])("%s of %i bytes", (type, size) => {
  /** Sends it, and runs `change` once the sender has opened the file. */
  async function send(change: (path: string) => void) {
    const harness = await TransportHarness.open("memory");
    onTestFinished(() => harness.close());
    const [source, copy] = [`${harness.directory}/d`, `${harness.directory}/copy`];
    fs.mkdirSync(source);
    fs.writeFileSync(`${source}/f`, content(size));
    fs.utimesSync(`${source}/f`, 1_000, 1_000);
    let isChanged = false;
    harness.receiver.onOffer = async (offer) => {
      const onProgress = ({ transferredBytes }: { transferredBytes: number }): void => {
        if (transferredBytes === 0 || isChanged) return;
        isChanged = true;
        change(`${source}/f`);
      };
      // A small batch is read before its offer, and is gone before the receiver's first progress.
      if (size === 100 && offer.entries?.some(({ path }) => path === "f"))
        onProgress({ transferredBytes: 1 });
      await offer.saveTo(copy, { recursive: true, onProgress });
    };
    const [lane, connection] = [harness.lane(), await harness.dial()];
    const options = { maxBytesPerSecond: 2_000_000 };
    if (type === "a file") await lane.sendFile(connection, `${source}/f`, options);
    else await lane.sendDirectory(connection, source, options);
    expect(isChanged).toBe(true);
    return fs.readFileSync(type === "a file" ? copy : `${copy}/f`);
  }

  it("arrives although a hard link is added", async () => {
    const copy = await send((path) => fs.linkSync(path, `${path}-backup`));
    expect(fingerprint(copy)).toBe(fingerprint(content(size)));
  });

  it("fails if it is also written, with its time restored", async () => {
    const sending = send((path) => {
      fs.linkSync(path, `${path}-backup`);
      fs.writeFileSync(path, "x", { flag: "r+" });
      fs.utimesSync(path, 1_000, 1_000);
    });
    await expect(sending).rejects.toMatchObject({ code: "OCTOPII_LANE_SOURCE_CHANGED" });
  });
});

it("does not time out while a slow disk reads the file again", async () => {
  const harness = await LaneHarness.open();
  const bytes = content(20 * 262_144);
  await harness.put("/out/f", bytes);
  const { fileSystem, scheduler, clock } = harness.a;
  const [stat, open] = [fileSystem.stat.bind(fileSystem), fileSystem.open.bind(fileSystem)];
  let stats = 0;
  // Each stat() shows a new ctime. The second one follows the content, and starts the slow pass.
  fileSystem.stat = async (path, options) => {
    const { version, ...rest } = await stat(path, options);
    return { ...rest, contentVersion: version, version: `${version} ${++stats}` };
  };
  fileSystem.open = async (path, options) => {
    const file = await open(path, options);
    const read: File["read"] = file.read.bind(file);
    file.read = async (buffer, position) => {
      if (stats > 1) await new Promise<void>((resolve) => scheduler.setTimer(5_000, resolve));
      return read(buffer, position);
    };
    return file;
  };
  const startedAt = clock.now();
  await harness.wait(harness.sender.sendFile(await harness.connect(), "/out/f"));
  expect(clock.now() - startedAt).toBeGreaterThan(100_000);
  expect(fingerprint(harness.cached("/in/f"))).toBe(fingerprint(bytes));
});
