import { expect, it } from "vitest";
import { createSimulation, type TraceRecord } from "../../src/index.ts";

it("records an injected fault in the trace", async () => {
  const records: TraceRecord[] = [];
  const world = createSimulation({ seed: 1, traceSink: (record) => records.push(record) });
  const { disk, fileSystem } = world.process("a");
  disk.failNext("makeDirectory", { code: "EIO" });
  await expect(world.runUntilSettled(fileSystem.makeDirectory("/d"))).rejects.toThrow(/EIO/);
  expect(records.at(-1)).toMatchObject({
    kind: "disk:failure",
    detail: "EIO at makeDirectory of /d",
  });
});

it("does not create the file when open fails with EMFILE", async () => {
  const world = createSimulation({ seed: 1, disk: { maxOpenFiles: 1 } });
  const { disk, fileSystem } = world.process("a");
  await world.runUntilSettled(fileSystem.open("/one", { mode: "create" }));
  await expect(world.runUntilSettled(fileSystem.open("/two", { mode: "create" }))).rejects.toThrow(
    /EMFILE/,
  );
  expect(disk.readCached("/two")).toBeNull();
});
