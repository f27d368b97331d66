import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connect, defineStore, type TableDefinition } from "../../src/index.ts";
import { byCity, createPeople, type Person, plain } from "./directory.ts";

type Commands = { append(city: string): Promise<number> };

const define = (people: TableDefinition<Person, number>) =>
  defineStore({
    name: "directory",
    tables: { people: people as typeof byCity },
    commands: {
      put({ db }, rows: [number, Person][]) {
        for (const [key, value] of rows) db.people.set(key, value);
      },
      remove: ({ db }, key: number) => db.people.delete(key),
      /** Writes before it reads the index, so a run that was not rolled back would add a row. */
      append({ db }, city: string) {
        db.people.set(1_000 + db.people.count(), { city });
        return db.people.by.city.count({ prefix: [city] });
      },
    },
    queries: { count: ({ db }, city: string) => db.people.by.city.count({ prefix: [city] }) },
    jobs: {
      append: {
        maxAttempts: 1,
        run: (city: string, { commands }: { commands: unknown }) =>
          (commands as Commands).append(city),
      },
    },
  });

it("lets a client's calls and a job wait for an index, and runs each command once", async () => {
  // The quota holds the build back until rows are removed.
  const cluster = await startCluster(define(plain), { options: { maxDataBytes: 15_000 } });
  const { world, run, leader, restart, elect } = cluster;
  const id = await run(leader().jobs.enqueue("append", "job", { delayMs: 10_000 }));
  await run(leader().commands.put(createPeople(300)));
  for (const member of [1, 2, 3]) await restart(member, define(byCity));
  const { jobs } = await elect();
  const client = connect<ReturnType<typeof define>>(
    { addresses: members.map(({ address }) => address) },
    getSystem(world.process("client", { identity: asClient() })),
  );
  await expect(run(client.commands.append("late"))).rejects.toMatchObject({
    code: "OCTOPII_TIMEOUT",
    outcome: "failed",
    cause: { code: "OCTOPII_STORE_INDEX_NOT_READY" },
  });
  await world.runFor(13_000);
  const job = await run(jobs.get(id));
  expect(job).toMatchObject({ state: "delayed", attempts: 0 });
  expect(Number(job?.dueAt) - Number(job?.enqueuedAt)).toBeGreaterThan(20_000);

  const waiting = Promise.all([
    client.queries.count("c99"),
    client.commands.append("plain"),
    client.commands.append("keyed", { idempotencyKey: "k" }),
  ]);
  await world.runFor(1_000);
  await run(Promise.all(createPeople(250).map(([key]) => client.commands.remove(key))));
  expect(await run(waiting)).toEqual([1, 1, 1]);
  expect(await run(jobs.wait(id))).toBe(1);
  const counts = ["late", "plain", "keyed", "job"].map((city) => client.queries.count(city));
  expect(await run(Promise.all(counts))).toEqual([0, 1, 1, 1]);
});
