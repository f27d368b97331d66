import { expect, it } from "vitest";
import { createLink } from "../src/links.ts";
import { start } from "./support/start-cluster.ts";

/** Starts a node, and runs it until pruning has deleted the objects of `old`. */
async function startPruned() {
  const cluster = await start({ retentionMs: 20_000 }, { size: 1 });
  const { destination, write } = cluster;
  await write();
  const old = new Map(destination.objects);
  old.delete("head");
  const [snapshot = ""] = destination.find("/snapshots/");
  while (destination.objects.has(snapshot)) await write();
  return { ...cluster, old, snapshot };
}

it("reports expired objects that are copied in, and prunes again once they are gone", async () => {
  const { destination, old, snapshot, write, replay, getAlarms, acknowledged } =
    await startPruned();
  expect(getAlarms()).toEqual([]);
  for (const [name, bytes] of old) destination.objects.set(name, bytes);
  const names = destination.find("");
  for (let count = 0; count < 5; count++) await write();
  expect(getAlarms()).toMatchObject([
    { type: "backupLate", message: expect.stringContaining(`delete ${snapshot}`) },
  ]);
  expect(destination.find("")).toEqual(expect.arrayContaining(names));
  expect((await replay()).rows).toEqual(acknowledged);

  destination.objects.delete(snapshot);
  await write();
  expect(getAlarms()).toEqual([]);
  const left = [...old.keys()].filter((name) => destination.objects.has(name));
  expect(left).toEqual([expect.stringMatching(/^histories/)]);
  expect(destination.find("/pruned/")).toHaveLength(1);
});

it("keeps the oldest snapshot if its rival is copied in after its successor is gone", async () => {
  const { destination, list, crash } = await startPruned();
  crash(1);
  const [history] = await list();
  const [base = ""] = destination.find("/snapshots/");
  const [id = "", previous = ""] = base.split(".").slice(-3);
  for (const name of destination.find("/log/"))
    if (name.endsWith(id)) destination.objects.delete(name);
  const fields = [2, 0, 2, 2, createLink(Number(previous), 7).id, previous];
  const rival = fields.map((field) => String(field).padStart(16, "0")).join(".");
  destination.objects.set(`${history?.history}/log/${rival}`, Buffer.of());
  expect((await list())[0]?.ranges[0]?.from).toEqual(history?.ranges[0]?.from);
});
