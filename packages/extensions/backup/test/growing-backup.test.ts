import { expect, it } from "vitest";
import { createHead, decodeHead, encodeHead } from "../src/backup-head.ts";
import { listHistories, putHistory } from "../src/backup-objects.ts";
import { createLink, followHead } from "../src/links.ts";
import { start } from "./support/start-cluster.ts";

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

it("restores everything with each head that a repeated copy may have kept", async () => {
  const { world, nodes, run, destination, write, replay } = await start({}, { size: 1 });
  const first = decodeHead(destination.objects.get("head") as Uint8Array);
  const heads = [encodeHead({ ...first, last: 0, position: null, snapshot: null, completeAt: 0 })];
  for (let count = 0; count < 3; count++) {
    heads.push(destination.objects.get("head") as Uint8Array);
    await write(1);
  }
  await run(Promise.all(nodes.map((node) => node.close())));
  await world.runFor(1_000);
  const { rows } = await replay();
  for (const head of heads) {
    destination.objects.set("head", head);
    expect(await replay()).toMatchObject({ rows, problems: [] });
  }
});

it("names the last certain moment if two uploads follow the head", async () => {
  const { destination, write, replay, crash } = await start({}, { size: 1 });
  await write(1);
  const head = destination.objects.get("head") as Uint8Array;
  const { revision, completeAt, rows } = await replay();
  await write(1);
  crash(1);
  destination.objects.set("head", head);
  const name = destination.find("/log/").at(-1) as string;
  const { last } = decodeHead(head);
  const rival = String(createLink(last, 7).id).padStart(16, "0");
  destination.objects.set(name.replace(/\d+(?=\.\d+$)/, rival), Buffer.of());
  await expect(replay()).rejects.toMatchObject({
    message: expect.stringContaining("several uploads follow"),
    details: { lastGood: { revision } },
  });
  expect(await replay({ time: completeAt })).toMatchObject({ rows });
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
  expect(followHead(chain(1, 2), 1).last).toBe(2);
  expect(followHead([...chain(1, 2, 3, 4), ...chain(1, 5)], 1).last).toBe(4);
  const branches = followHead([...chain(1, 2, 3, 4), ...chain(2, 5, 6)], 1);
  expect(branches.last).toBe(2);
  expect(branches.undecided).toHaveLength(4);
  // The copy lacks the orphan's rival, but has an object that names it.
  const [orphan, rival] = [createLink(1, 2), createLink(1, 3)];
  expect(followHead([orphan, createLink(rival.id, 4)], 1).last).toBe(1);
});
