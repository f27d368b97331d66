import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import {
  type Database,
  defineStore,
  type Engine,
  memoryEngine,
  type StoreNodeOptions,
  type TableDefinition,
  table,
} from "../../src/index.ts";

export type Person = { email?: string; city?: string };

export const plain = table<Person, number>();
export const byCity = plain.index("city", ["city"]);
export const byBoth = byCity.unique("email", ["email"]);

type People = Database<{ people: typeof byBoth }>["people"];

/** Every release has the same handlers. One that reads an undeclared index fails. */
export const defineDirectory = (people: TableDefinition<Person, number>, release = 0) =>
  defineStore({
    name: "directory",
    release,
    tables: { people: people as typeof byBoth, notes: table<number>() },
    commands: {
      put: ({ db }, rows: [key: number, value: Person, ttlMs?: number][]) => {
        for (const [key, value, ttlMs] of rows) db.people.set(key, value, { ttlMs });
      },
      remove: ({ db }, key: number) => db.people.delete(key),
      extend: ({ db }, [key, ttlMs]: [number, number]) => db.people.expire(key, ttlMs),
      noteLater: ({ schedule }) => schedule({ key: "note", afterMs: 0 }, "note"),
      note: ({ db }) => db.notes.set("count", db.people.by.city.count()),
    },
    queries: {
      keys: ({ db }) => db.people.keys(),
      inCity: ({ db }, city: string) => db.people.by.city.keys({ prefix: [city] }),
      withEmail: ({ db }, email: string) => db.people.by.email.find([email])?.key,
      status: ({ db }, name: keyof People["by"]) => db.people.by[name].status(),
      note: ({ db }) => db.notes.get("count"),
    },
  });

export const createPeople = (count: number): [number, Person][] =>
  Array.from({ length: count }, (_, key) => [key, { email: `${key}@x`, city: `c${key % 100}` }]);

/** Starts three nodes, and keeps the engine of each and the messages that they log. */
export async function startDirectory(
  people: TableDefinition<Person, number>,
  options: Partial<StoreNodeOptions> = {},
) {
  const engines = new Map<number, Engine>();
  const logs: Record<string, unknown>[] = [];
  const log = (fields: object, message: string) => void logs.push({ ...fields, message });
  const cluster = await startCluster(defineDirectory(people), {
    options: (id) => ({ ...options, engine: engines.set(id, memoryEngine()).get(id) as Engine }),
    dependencies: () => ({
      logger: { trace: () => undefined, debug: () => undefined, info: log, warn: log, error: log },
    }),
  });
  return {
    ...cluster,
    logs,
    /** Counts the stored rows whose keys have a prefix, on the node that has the most. */
    countStored: (prefix: string): number =>
      Math.max(
        ...[...engines.values()].map((one) => one.count?.(prefix, `${prefix}\xff`, 1e9) ?? 0),
      ),
    /** Restarts nodes with other code. */
    async deploy(next: TableDefinition<Person, number>, release = 0, ids = [1, 2, 3]) {
      for (const id of ids) await cluster.restart(id, defineDirectory(next, release));
      await cluster.elect();
    },
  };
}
