import { defineStore, table } from "@octopii/store";

export interface User {
  readonly email: string;
  readonly name: string;
  readonly team: string;
  readonly city: string;
  readonly changedAt: number;
}

export const pageRows = 20;
/** The indexes that a node starts with. A deploy adds the fourth. */
export const initialIndexes = 3;

/** The same keys as etcd's client uses. */
export const toKey = (id: number): string => String(id).padStart(8, "0");

/** Consecutive users are far apart in each of the initial indexes. */
export function createUser(id: number, teams: number, changedAt = id): User {
  const hash = Math.imul(id, 0x9e3779b1) >>> 0;
  const [email, name] = [`user-${hash}@example.com`, `User ${hash}`];
  return { email, name, team: `team-${id % teams}`, city: `city-${hash % 1_000}`, changedAt };
}

const users = table<User>()
  .unique("email", ["email"])
  .index("team", ["team", "changedAt"])
  .index("city", ["city"])
  .index("name", ["name"]);

/** Returns the store with the first `indexCount` indexes. */
export const defineUsers = (indexCount: number) =>
  defineStore({
    name: "users",
    tables: { users: { ...users, indexes: users.indexes.slice(0, indexCount) } },
    commands: {
      insert({ db, reject }, [key, user]: [string, User]) {
        if (db.users.get(key) !== undefined) return reject("EXISTS");
        db.users.set(key, user);
        return true;
      },
      save({ db }, [key, user]: [string, User]) {
        db.users.set(key, user);
        return true;
      },
      fill({ db }, { from, to, teams }: { from: number; to: number; teams: number }) {
        for (let id = from; id < to; id++) db.users.set(toKey(id), createUser(id, teams));
      },
    },
    queries: {
      page: ({ db }, team: string) =>
        db.users.by.team.page({ prefix: [team], reverse: true, limit: pageRows }),
      count: ({ db }, lt: string) => db.users.count({ lt }),
      // Until the client has found the new leader, a node without the index runs this.
      isBuilt: ({ db }) => "name" in db.users.by && db.users.by.name.status().state === "ready",
    },
  });
