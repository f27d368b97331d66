import { createReadStream } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { backup, DatabaseSync } from "node:sqlite";
import { Rejection, type Replicated, type StateMachine } from "@octopii/core";

// The Raft log makes commands durable and each start rebuilds the file, so SQLite needs no fsync.
const schema = `PRAGMA synchronous = OFF; CREATE TABLE IF NOT EXISTS accounts
  (name TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance BETWEEN 0 AND 1e15)) STRICT`;
// Callers send the name of a statement, because arbitrary SQL could call random() or date().
const commands = {
  open: "INSERT INTO accounts VALUES (:name, 0)",
  add: "UPDATE accounts SET balance = balance + :amount WHERE name = :name RETURNING balance",
};
const queries = { list: "SELECT name, balance FROM accounts ORDER BY name" };
const constraintViolation = 19;

type Row = Record<string, string | number>;
const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes));

function execute(db: DatabaseSync, statements: Record<string, string>, request: Uint8Array) {
  try {
    const [name, parameters] = decode(request);
    const statement = db.prepare(statements[name] as string);
    const rows = statement.all({ ...parameters });
    return encode(rows);
  } catch (error) {
    const { errcode } = error as { errcode?: number };
    if (errcode === undefined) throw new Rejection("Unknown statement or invalid parameters.");
    // SQLite has undone the statement. Its own message may differ between versions.
    if ((errcode & 0xff) === constraintViolation) throw new Rejection("A constraint failed.");
    throw error; // A fault of this replica, such as a full disk, must not become a result.
  }
}

/** Creates a replica in `parent/sqlite-bank`, which it empties to rebuild the database. */
export function createBank(parent: string): StateMachine & { close(): void } {
  const directory = `${parent}/sqlite-bank`;
  let db = new DatabaseSync(":memory:");
  let copies = 0;
  async function load(content: AsyncIterable<Uint8Array> | ""): Promise<void> {
    db.close();
    await rm(directory, { recursive: true, force: true });
    await mkdir(directory, { recursive: true });
    await writeFile(`${directory}/bank.db`, content);
    db = new DatabaseSync(`${directory}/bank.db`);
    db.exec(schema);
  }
  return {
    name: "bank",
    apply: (command) => execute(db, commands, command),
    query: (request) => execute(db, queries, request),
    batch: {
      begin: () => db.exec("BEGIN"),
      commit: () => db.exec("COMMIT"),
      rollback() {
        if (db.isTransaction) db.exec("ROLLBACK");
      },
      savepoint: () => db.exec("SAVEPOINT command"),
      rollbackToSavepoint: () => db.exec("ROLLBACK TO command"),
      releaseSavepoint: () => db.exec("RELEASE command"),
    },
    // Commands wait for the backup, and continue while the node reads the copy.
    async snapshot() {
      const copy = `${directory}/copy-${copies}.db`;
      copies += 1;
      const release = () => rm(copy, { force: true });
      try {
        await backup(db, copy);
      } catch (error) {
        await release();
        throw error;
      }
      return { chunks: createReadStream(copy), release };
    },
    restore: load,
    reset: () => load(""),
    close: () => db.close(),
  };
}

/** Calls the bank through a node, a client or a session. */
export const createBankClient = (target: Replicated) => ({
  async run(name: keyof typeof commands, parameters: Row): Promise<Row[]> {
    const command = encode([name, parameters]);
    const result = await target.propose(command, { stateMachine: "bank" });
    return decode(result);
  },
  async read(name: keyof typeof queries, parameters: Row = {}): Promise<Row[]> {
    const request = encode([name, parameters]);
    const result = await target.query(request, { stateMachine: "bank" });
    return decode(result);
  },
});
