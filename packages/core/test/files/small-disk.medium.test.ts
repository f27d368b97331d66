import { expect, it } from "vitest";
import { capacityBytes, fillAndEmpty, startSmallDisks } from "./small-disk.ts";
import { createContent, mib, readAll } from "./support.ts";

it.each([
  ["one node", [30_000]],
  ["a slow disk", [100_000]],
  ["a slow link", [1_024, 30_000, 30_000, 131_072, 131_072, 200_000, mib]],
] as const)("keeps working while files fill a small disk, with %s", (condition, sizes) =>
  fillAndEmpty(condition, [...sizes]),
);

it("bounds the disk's use while small files are replaced, and purges their content", async () => {
  const { run, leader, nodes, measure, connect, image } = await startSmallDisks("three nodes");
  const sizes = [1_000, 30_000, 60_000, 100_000, 131_072, 131_072];
  const getContent = (round: number, at: number): Buffer =>
    Buffer.alloc(sizes[at] as number, `<round ${round}>`);
  const { files } = leader();
  const rounds = 64;
  // The rounds write more than the disk's size.
  for (let round = 1; round <= rounds; round++) {
    const put = (at: number) => files.put(`${at}`, getContent(round, at), { replace: true });
    await run(Promise.all(sizes.keys().map(put)));
    await run(readAll(files, "1"));
    expect(await run(measure())).toBeLessThan(0.8 * capacityBytes);
  }
  for (const { id } of nodes) {
    await run(connect("admin", id).purgeLogAt(`n${id}:7000`));
    const texts = [...image(id).values()].map((bytes) =>
      Buffer.from(bytes ?? []).toString("latin1"),
    );
    expect(new Set(texts.join().match(/<round \d+>/g))).toEqual(new Set([`<round ${rounds}>`]));
  }
});

it("stages puts while a follower has a backlog, and logs them again once it has none", async () => {
  const { run, world, leader, follower, getProcess } = await startSmallDisks("three nodes");
  const content = createContent(100_000);
  async function countEntries(name: string): Promise<number> {
    const before = leader().status().commitIndex;
    await run(leader().files.put(name, content));
    await world.runFor(10);
    return leader().status().commitIndex - before;
  }
  await countEntries("first");
  await world.runFor(500);
  const { disk } = getProcess(follower().id);
  disk.configure({ metadataLatency: { minMs: 500, meanMs: 0 } });
  const counts: number[] = [];
  for (let at = 0; at < 9; at++) counts.push(await countEntries(`${at}`));
  // The seventh file exceeds a quarter of minFreeBytes, which is a tenth of the disk.
  expect(counts).toEqual([1, 1, 1, 1, 1, 1, 1, 2, 2]);
  disk.configure({ metadataLatency: { minMs: 1, meanMs: 1 } });
  await world.runFor(1_000);
  expect(await countEntries("last")).toBe(1);
});
