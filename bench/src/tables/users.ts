import type * as Store from "@octopii/store";

export interface User {
  readonly email: string;
  readonly name: string;
  readonly team: string;
  readonly city: string;
  readonly changedAt: number;
}

export const pageRows = 20;

export const toKey = (id: number): string => String(id).padStart(8, "0");

/** Consecutive users are far apart in each of the indexes. */
export function createUser(id: number, teams: number): User {
  const hash = Math.imul(id, 0x9e3779b1) >>> 0;
  const [email, name] = [`user-${hash}@example.com`, `User ${hash}`];
  return { email, name, team: `team-${id % teams}`, city: `city-${hash % 1_000}`, changedAt: id };
}

/** Takes the package of this checkout, or of the one that it is compared with. */
export function defineUsersStore({ defineStore, table }: typeof Store) {
  const users = table<User>()
    .unique("email", ["email"])
    .index("team", ["team", "changedAt"])
    .index("city", ["city"]);

  return defineStore({
    name: "users",
    tables: { users },
    commands: {
      insert({ db, reject }, [key, user]: [string, User]) {
        if (db.users.get(key) !== undefined) return reject("EXISTS");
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
    },
  });
}

export type UsersStore = ReturnType<typeof defineUsersStore>;
