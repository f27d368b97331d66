import { expect, it, vi } from "vitest";
import { createContent, mib, startFiles } from "./support.ts";

it("counts copies, packs and temporary files in a node's size, without listing them", async () => {
  const cluster = await startFiles();
  const { world, run, node, leader, getProcess, listCopies, settle } = cluster;
  /** Expects each node to report what its disk holds, and returns the smallest size. */
  const expectTrueSizes = async (): Promise<number> => {
    await world.runFor(3_000);
    const sizes = [1, 2, 3].map((id) => {
      const { directoryBytes = 0, totalBytes, freeBytes } = node(id).status().disk ?? {};
      expect(directoryBytes).toBe(Number(totalBytes) - Number(freeBytes));
      return directoryBytes;
    });
    return Math.min(...sizes);
  };
  await world.runFor(1_500);
  const { files, id } = leader();
  const names = Array.from({ length: 20 }, (_, at) => `small-${at}`);
  await run(Promise.all(names.map((name, at) => files.put(name, createContent(1_000, at)))));
  await run(files.put("large", createContent(2 * mib)));
  await settle();
  expect(await expectTrueSizes()).toBeGreaterThan(2 * mib);
  expect(listCopies(id).some((path) => path.endsWith(".pack"))).toBe(true);

  const stalled = Promise.withResolvers<never>();
  async function* stall(): AsyncGenerator<Uint8Array> {
    yield createContent(mib);
    await stalled.promise;
  }
  const failure = files.put("stalled", stall()).catch((error: unknown) => error);
  const { fileSystem } = getProcess(id);
  const spies = [vi.spyOn(fileSystem, "readDirectory"), vi.spyOn(fileSystem, "stat")];
  await expectTrueSizes();
  expect(listCopies(id).some((path) => path.endsWith(".tmp"))).toBe(true);
  const paths = spies.flatMap((spy) => spy.mock.calls.map(([path]) => path));
  expect(paths.filter((path) => path.includes("/blobs"))).toEqual([]);
  stalled.reject(new Error("The upload broke."));
  expect(await run(failure)).toBeInstanceOf(Error);
  await expectTrueSizes();

  cluster.crash(1, 2, 3);
  await cluster.start();
  await cluster.elect();
  expect(await expectTrueSizes()).toBeGreaterThan(2 * mib);

  await run(Promise.all(["large", ...names.slice(5)].map((name) => leader().files.delete(name))));
  await world.runUntil(() => cluster.countCopies().every((count) => count <= 5));
  await world.runFor(60_000);
  expect(await expectTrueSizes()).toBeLessThan(mib);
});
