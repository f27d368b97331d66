import { expect, it } from "vitest";
import { keyValueClient } from "../../src/index.ts";
import { type Burst, expectHarmlessBurst, startLinked } from "./burst.ts";
import { createContent, mib, startFiles } from "./support.ts";

const count = (length: number): number[] => Array.from({ length }, (_, at) => at);

// bursts.long.test.ts has every combination.
it.each<Burst>([
  { count: 1_000, size: 30_000, mbits: 1_000, roundTripMs: 200 },
  { count: 300, size: 100_000, mbits: 1_000, roundTripMs: 1 },
  { count: 64, size: 300_000, mbits: 100, roundTripMs: 1, caller: "follower" },
  { count: 100, size: 30_000, mbits: 1, roundTripMs: 40 },
  { count: 60, size: 40_000, mbits: 1, roundTripMs: 40, maxClusterVersion: 3 },
  { count: 10, size: 250_000, mbits: 1, roundTripMs: 40 },
])("puts $count files of $size bytes at $mbits Mbit/s and $roundTripMs ms", expectHarmlessBurst);

it("replicates more than a stream's initial window in each round trip", async () => {
  const { run, world, leader } = await startLinked({ mbits: 1_000, roundTripMs: 200 });
  const client = keyValueClient(leader());
  const { term } = leader().status();
  const startedAt = world.now();
  await run(Promise.all(count(24).map(() => client.put("key", new Uint8Array(mib / 2)))));
  // With a fixed window of 256 KiB, these 12 MiB need at least 48 round trips.
  expect(world.now() - startedAt).toBeLessThan(20 * 200);
  expect(leader().status().term).toBe(term);
});

it.each([30_000, 200_000])(
  "outlasts its timeout if the link slows down (%i bytes)",
  async (size) => {
    const { world, leader, setLinks } = await startLinked({ mbits: 1_000, roundTripMs: 10 });
    const { files } = leader();
    const content = createContent(size);
    let doneBytes = 0;
    const put = (at: number) =>
      files.put(`${at}`, content, { timeoutMs: 3_000 }).then(() => (doneBytes += size));
    const puts = Promise.all(count(6_000_000 / size).map(put));
    await world.runUntil(() => doneBytes > 3_000_000);
    setLinks({ mbits: 4, roundTripMs: 10 });
    await world.runUntilSettled(puts, { withinMs: 60_000 });
    expect(doneBytes).toBe(6_000_000);
  },
);

it("runs other puts beside one that takes a minute", async () => {
  const { run, world, leader } = await startLinked({ mbits: 8, roundTripMs: 10 });
  const { files } = leader();
  files.put("video", new Uint8Array(60_000_000)).catch(() => undefined);
  await world.runFor(2_000);
  const startedAt = world.now();
  await run(
    Promise.all([100, 200_000, 400_000].map((size) => files.put(`${size}`, createContent(size)))),
  );
  expect(world.now() - startedAt).toBeLessThan(3_000);
});

it("ends a waiting put at its own timeout, although the one ahead has a longer one", async () => {
  const { run, world, nodes, leader, crash } = await startFiles();
  const { files, id } = leader();
  crash(...nodes.map((node) => node.id).filter((other) => other !== id));
  files.put("a", createContent(100_000), { timeoutMs: 60_000 }).catch(() => undefined);
  const startedAt = world.now();
  const put = files.put("b", createContent(100_000), { timeoutMs: 1_000 });
  await expect(run(put)).rejects.toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
  expect(world.now() - startedAt).toBeLessThan(1_200);
});

it("sends a lone file of 200 kB to the voters, and lets them fetch those of a burst", async () => {
  const { run, world, leader, listCopies } = await startLinked({ mbits: 1_000, roundTripMs: 10 });
  const { files, id } = leader();
  const content = createContent(200_000);
  /** A file that the voters fetch is first written to the folder of incoming files. */
  async function countFetched(names: string[]): Promise<number> {
    const seen = new Set<string>();
    let isDone = false;
    const puts = Promise.all(names.map((name) => files.put(name, content)));
    puts.finally(() => (isDone = true)).catch(() => undefined);
    await world.runUntil(() => {
      for (const path of listCopies(id)) if (path.includes("/incoming/")) seen.add(path);
      return isDone;
    });
    await puts;
    return seen.size;
  }
  await run(files.put("first", content));
  expect(await countFetched(["lone"])).toBe(0);
  expect(await countFetched(count(16).map(String))).toBeGreaterThan(8);
});

it.each(["its leader is cut off", "its node is paused"])(
  "finishes a burst if %s",
  async (fault) => {
    const cluster = await startLinked({ mbits: 20, roundTripMs: 10 });
    const { run, world } = cluster;
    const { files, id } = cluster.follower();
    let doneCount = 0;
    const put = (at: number) =>
      files
        .put(`${at}`, createContent(at % 2 === 0 ? 20_000 : 140_000), { timeoutMs: 4_000 })
        .then(() => doneCount++);
    const puts = Promise.all(count(24).map(put));
    await world.runUntil(() => doneCount >= 6);
    if (fault === "its leader is cut off") world.network.isolate(`n${cluster.leader().id}`);
    else {
      cluster.getProcess(id).pause();
      await world.runFor(9_000);
      cluster.getProcess(id).resume();
    }
    await run(puts);
    expect(doneCount).toBe(24);
  },
);
