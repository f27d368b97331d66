import { expect, it } from "vitest";
import { createHead, decodeHead, encodeHead, findLastProven } from "../src/backup-head.js";
import { listHistories, putHistory } from "../src/backup-objects.js";
import { start } from "./support/start-cluster.js";

it("reports no gap if the log grows between any two listings of a restore", async () => {
  const { world, nodes, run, destination, write, replay } = await start({}, { size: 1 });
  await write(1);
  const earlier = new Map(destination.objects);
  await write(1);
  await run(Promise.all(nodes.map((node) => node.close())));
  await world.runFor(1_000);
  const uploads = [...destination.objects].filter(([name, bytes]) => earlier.get(name) !== bytes);
  expect(uploads).not.toEqual([]);

  const list = destination.list.bind(destination);
  let remainingListings = 0;
  destination.list = (...args) => {
    if (remainingListings-- === 0)
      for (const [name, bytes] of uploads) destination.objects.set(name, bytes);
    return list(...args);
  };
  // The last round is the first whose restore ends before the upload.
  for (let listings = 0; remainingListings <= 0; listings++) {
    for (const [name] of uploads) destination.objects.delete(name);
    for (const [name, bytes] of earlier) destination.objects.set(name, bytes);
    remainingListings = listings;
    expect((await replay()).problems).toEqual([]);
  }
});

it("reads past a head that a repeated copy has skipped, and warns of the newest object", async () => {
  const { world, nodes, run, destination, write, replay } = await start({}, { size: 1 });
  const upload = async () => {
    await write(1);
    await world.runFor(6_000);
    return replay();
  };
  await upload();
  const stale = await destination.getHead();
  await upload();
  const proven = await upload();
  await upload();
  await run(Promise.all(nodes.map((node) => node.close())));
  const current = await destination.getHead();
  const whole = await replay();

  destination.getHead = async () => stale;
  const copy = await replay();
  expect(copy.rows).toEqual(proven.rows);
  expect(copy.problems).toEqual([expect.stringContaining('including the file "head"')]);

  // A live backup, whose head advances while the objects are listed.
  const heads = [stale];
  destination.getHead = async () => heads.pop() ?? current;
  expect((await replay()).problems).toEqual([]);
  expect((await replay()).rows).toEqual(whole.rows);
});

it("refuses a head that is older than a history, unless it has changed meanwhile", async () => {
  const { destination, write, world } = await start({}, { size: 1 });
  await write(1);
  await world.runFor(6_000);
  const stale = await destination.getHead();
  const old = decodeHead(stale?.bytes as Uint8Array);
  const head = createHead(old, { ...old, history: 7 });
  await putHistory(destination, head);
  await expect(listHistories(destination)).rejects.toThrow("its head is older than history 7");

  const heads = [stale];
  destination.getHead = async () => heads.pop() ?? { bytes: encodeHead(head), version: "new" };
  expect(await listHistories(destination)).toMatchObject([{ history: old.history }]);
});

it("follows neither an orphan, nor one of two branches that both have proof", () => {
  const chain = (...ids: number[]) =>
    ids.slice(1).map((id, at) => ({ id, previous: ids[at] ?? 0 }));
  expect(findLastProven(chain(1, 2), 1)).toBeNull();
  expect(findLastProven([...chain(1, 2, 3, 4), ...chain(1, 5)], 1)).toBe(3);
  expect(findLastProven([...chain(1, 2, 3, 4), ...chain(2, 5, 6)], 1)).toBe(2);
});
