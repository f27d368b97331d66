import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { StandardSchema } from "@octopii/rpc";
import { importStore } from "../cluster/checkouts.ts";
import { callForAll, callRows, createUser, type JobContext, type User } from "./job.ts";

/** As a schema library does, this checks each field and returns a copy. */
const userSchema: StandardSchema<unknown, User> = {
  "~standard": {
    version: 1,
    validate(input) {
      const { id, name, email, score, isActive } = input as Record<keyof User, unknown>;
      const isValid =
        typeof id === "number" &&
        typeof name === "string" &&
        typeof email === "string" &&
        typeof score === "number" &&
        typeof isActive === "boolean";
      if (!isValid) return { issues: [{ message: "Expected a user" }] };
      return { value: { id, name, email, score, isActive } };
    },
  },
};

/** Starts a single node, on the data of the previous one if there was any. */
export async function startUsers({ checkout, directory }: JobContext, hasIndex = false) {
  const { defineStore, startNode, table } = await importStore(checkout);
  const plain = table<User, number>(userSchema);
  const indexed = plain.index("email", ["email"]);
  const store = defineStore({
    name: "users",
    tables: { users: (hasIndex ? indexed : plain) as typeof indexed, imported: plain },
    commands: {
      add({ db }, users: User[]) {
        for (const user of users) db.users.insert(user.id, user);
      },
      setScores({ db }, from: number) {
        for (let id = from; id < from + callRows; id++) db.users.update(id, { score: from + 100 });
      },
    },
    queries: {
      list: ({ db }, from: number) => db.users.page({ gte: from, limit: callRows }).entries,
      getIndexStatus: ({ db }) => db.users.by.email.status(),
    },
  });
  return startNode(store, { directory: join(directory, "node"), requestTimeoutMs: 120_000 });
}

export async function startFilledUsers(context: JobContext): ReturnType<typeof startUsers> {
  const node = await startUsers(context);
  await callForAll(context.rowCount, (from) =>
    node.commands.add(Array.from({ length: callRows }, (_, at) => createUser(from + at))),
  );
  // A snapshot that falls due would otherwise count for the work that is measured.
  await node.cluster.snapshot({ timeoutMs: 120_000 });
  return node;
}

/** Returns a database that has the same rows in its cache, and fsyncs each transaction. */
export function openFilledSqlite({ directory, rowCount }: JobContext): DatabaseSync {
  const db = new DatabaseSync(join(directory, "sqlite"));
  db.exec(`
    pragma journal_mode = wal; pragma synchronous = full; pragma cache_size = -200000;
    create table users (id integer primary key, name text, email text, score int, isActive int);
    begin`);
  const insert = db.prepare("insert into users values (:id, :name, :email, :score, :isActive)");
  for (let id = 0; id < rowCount; id++) insert.run({ ...createUser(id), isActive: 1 });
  db.exec("commit; pragma wal_checkpoint(truncate)");
  return db;
}
