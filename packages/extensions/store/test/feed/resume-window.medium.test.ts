import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connectAdmin } from "../../src/admin.ts";
import { defineStore } from "../../src/index.ts";
import { board } from "./board.ts";

const addresses = members.map(({ address }) => address);
const definition = { ...board, resumeWindowMs: 1_000, historyRetentionMs: 64_000 };
const tooOld = {
  code: "OCTOPII_STORE_REVISION_UNAVAILABLE",
  message: expect.stringContaining("raise resumeWindowMs"),
};

async function start() {
  const cluster = await startCluster(definition);
  const { run, leader, world } = cluster;
  const connectAs = (role: string) =>
    connectAdmin({ addresses }, getSystem(world.process(role, { identity: asClient(role) })));
  const write = (key: string, value: string | null) => run(leader().commands.write([[key, value]]));
  const admin = connectAs("admin");
  const readFirst = async (client: typeof admin, afterRevision = 0, prefix = "") => {
    const changes = client.watch("notes", { afterRevision, prefix });
    try {
      return (await run(changes.next())).value?.value;
    } finally {
      await run(Promise.resolve(changes.return?.()));
    }
  };
  await write("ada", "secret");
  await write("ada", null);
  return { ...cluster, admin, connectAs, write, readFirst };
}

it.for(["read-only", "read-write"])("shows only recent changes to the role %s", async (role) => {
  const { run, world, leader, admin, connectAs, write, readFirst } = await start();
  const client = connectAs(role);
  const deletedAt = await run(leader().queries.revision());
  await world.runFor(800);
  expect(await readFirst(client)).toBe("secret");
  await world.runFor(400);
  await write("bob", "recent");
  await expect(readFirst(client)).rejects.toMatchObject({
    ...tooOld,
    details: { oldestRevision: deletedAt },
  });
  await expect(run(client.changePage("notes", { revision: 0 }))).rejects.toMatchObject(tooOld);
  await expect(run(client.page({ table: "$history" }))).rejects.toThrow("no table named");
  expect(await readFirst(client, deletedAt)).toBe("recent");
  // An old position stays valid for keys that have no old change.
  expect(await readFirst(client, 0, "b")).toBe("recent");
  expect(await readFirst(admin)).toBe("secret");
  const own = await run(leader().watch("notes", { afterRevision: 0 }).next());
  expect(own.value).toMatchObject({ value: "secret" });
});

it("lets a late consumer resume after a deploy has widened the window", async () => {
  const { world, connectAs, readFirst, restart } = await start();
  const client = connectAs("read-write");
  await world.runFor(1_200);
  await expect(readFirst(client)).rejects.toMatchObject(tooOld);
  for (const { id } of members) await restart(id, { ...definition, resumeWindowMs: 60_000 });
  expect(await readFirst(client)).toBe("secret");
});

it("keeps few marks if the window is much shorter than the retention", async () => {
  const { run, world, admin, write } = await start();
  for (let step = 0; step < 50; step++) {
    await write("bob", "busy");
    await world.runFor(65);
  }
  const marks = (await run(admin.get("$settings", "historyMarks")))?.value as unknown[];
  expect(marks.length).toBeLessThanOrEqual(20);
});

it.for([0, 999, Infinity, "1h"])("rejects the window %s", (resumeWindowMs) => {
  expect(() => defineStore({ name: "a", resumeWindowMs: resumeWindowMs as number })).toThrow(
    "resumeWindowMs must be an integer of at least 1000",
  );
});
