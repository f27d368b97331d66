import { describe, expect, it, vi } from "vitest";
import { createShippingLane } from "../src/index.ts";
import { captureError, content, LaneHarness } from "./support/harness.ts";
import { interrupt, openHarness, whole } from "./support/resume.ts";

/** Creates a lane on which operation number `index` on `/out/hung` waits until it is released. */
async function setUp(index: number) {
  const harness = await LaneHarness.open(1, { noProgressTimeoutMs: 5_000 });
  await harness.put("/out/hung", content(100));
  await harness.put("/out/fine", content(100));
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  let count = 0;
  const run = async <Value>(path: string, operation: () => Promise<Value>): Promise<Value> => {
    if (path === "/out/hung" && count++ === index) await released;
    return operation();
  };
  const { fileSystem: disk, clock, scheduler, random } = harness.a;
  const fileSystem = Object.create(disk) as typeof disk;
  fileSystem.stat = (path) => run(path, () => disk.stat(path));
  fileSystem.open = async (path, options) => {
    const file = await run(path, () => disk.open(path, options));
    const [stat, read] = [file.stat.bind(file), file.read.bind(file)];
    file.stat = () => run(path, stat);
    file.read = (buffer, position) => run(path, () => read(buffer, position));
    return file;
  };
  const options = { noProgressTimeoutMs: 1_000, maxSendingPerConnection: 1 };
  const lane = createShippingLane({ fileSystem, clock, scheduler, random }, options);
  return { harness, lane, connection: await harness.connect(), release };
}

describe.each(
  ["stat", "open", "fstat", "read", "final stat"].map((name, at) => [name, at] as const),
)("a source whose %s hangs", (_, index) => {
  it("times out, frees its slot, and is closed once it responds", async () => {
    const { harness, lane, connection, release } = await setUp(index);
    const hung = captureError(lane.sendFile(connection, "/out/hung"));
    await harness.wait(lane.sendFile(connection, "/out/fine"));
    expect(await hung).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED", outcome: "failed" });
    release();
    await harness.world.runFor(100);
    expect([await harness.published(), harness.a.disk.openFiles]).toEqual([["fine"], 0]);
  });

  it("does not block close()", async () => {
    const { harness, lane, connection } = await setUp(index);
    const hung = captureError(lane.sendFile(connection, "/out/hung"));
    await harness.world.runFor(200);
    await harness.wait(lane.close());
    expect(await hung).toMatchObject({ code: "OCTOPII_LANE_CLOSED", outcome: "failed" });
  });
});

it("publishes nothing if the source is overwritten during a resumed transfer", async () => {
  const harness = await openHarness();
  await harness.put("/out/x", whole);
  await interrupt(harness, 90);
  expect(await harness.names()).toHaveLength(1);
  const writer = await harness.wait(harness.a.fileSystem.open("/out/x", { mode: "readWrite" }));
  let written: Promise<void> | null = null;
  let reads = 0;
  harness.a.disk.faults.hook = (operation) => {
    if (operation === "read" && ++reads === 10) written = writer.write([content(10, 2)], 0);
    return null;
  };
  const sending = harness.sender.sendFile(await harness.connect(), "/out/x");
  expect(await captureError(harness.wait(sending))).toMatchObject({
    code: "OCTOPII_LANE_SOURCE_CHANGED",
  });
  expect(written).not.toBeNull();
  await harness.world.runFor(100);
  expect(await harness.names()).toEqual([]);
});

it("opens and checks a source within the thread quota", async () => {
  const harness = await LaneHarness.open();
  await harness.put("/out/x", content(100));
  const { fileSystem } = harness.a;
  const spies = [vi.spyOn(fileSystem, "open"), vi.spyOn(fileSystem, "stat")];
  await harness.wait(harness.sender.sendFile(await harness.connect(), "/out/x"));
  for (const spy of spies) {
    expect(spy).toHaveBeenCalled();
    for (const [, options] of spy.mock.calls) expect(options).toMatchObject({ mayHang: true });
  }
});

it("logs errors under the field err", async () => {
  const harness = await LaneHarness.open();
  const logged: object[] = [];
  const log = (fields: object): void => void logged.push(fields);
  const logger = { trace: log, debug: log, info: log, warn: log, error: log };
  const { fileSystem, clock, scheduler, random } = harness.b;
  harness.receiver = createShippingLane({ fileSystem, clock, scheduler, random, logger });
  const sending = harness.sender.sendBytes(await harness.connect(), whole, { name: "x" });
  await captureError(harness.wait(sending));
  expect(logged).toEqual([{ peer: "a", err: expect.any(Error) }]);
});
