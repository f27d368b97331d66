import { continuousBackup } from "@octopii/backup";
import * as core from "@octopii/core";
import * as store from "@octopii/store";

const listNumbers = ({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at);

/** Releases before cluster version 3 cannot read these. The handlers create them on the leader. */
export const newValues = {
  instant: new Temporal.Instant(1n),
  halves: Float16Array.of(1.5),
};

const typedLedger = core.defineStateMachine({
  name: "ledger",
  state: { rows: new Map(), note: null },
  commands: {
    append(state, rows) {
      const first = state.rows.size;
      for (const row of rows) state.rows.set(state.rows.size, row);
      return first;
    },
    setNote(state, input) {
      state.note = input ?? newValues.instant;
    },
    give: (_state, name) => newValues[name],
  },
  queries: {
    getNote: (state) => state.note,
    count: (state) => state.rows.size,
    read: (state, range) => listNumbers(range).map((number) => state.rows.get(number)),
  },
});

const storeLedger = {
  name: "ledger",
  tables: { rows: store.table(), counts: store.table(), notes: store.table() },
  commands: {
    append({ db }, rows) {
      const first = db.counts.get("rows") ?? 0;
      for (const [at, row] of rows.entries()) db.rows.set(first + at, row);
      db.counts.set("rows", first + rows.length);
      return first;
    },
    setNote: ({ db }, input) => db.notes.set("note", input ?? newValues.instant),
    give: (_context, name) => newValues[name],
  },
  queries: {
    getNote: ({ db }) => db.notes.get("note") ?? null,
    count: ({ db }) => db.counts.get("rows") ?? 0,
    read: ({ db }, range) => listNumbers(range).map((number) => db.rows.get(number)),
  },
};

const toCents = (row) => ({ amount: 100 * row.amount });

/** The form of 0.1.0. It converts the first row again if it gets a cursor that is not its own. */
function convertInSteps({ db }, cursor) {
  const from = Number.isInteger(cursor) ? cursor : 0;
  const to = Math.min(from + 100, db.counts.get("rows"));
  for (const key of listNumbers({ from, to })) db.rows.set(key, toCents(db.rows.get(key)));
  return from < to ? to : undefined;
}

function convertAtOnce({ db }) {
  for (const { key, value } of db.rows.range()) db.rows.set(key, toCents(value));
}

function convertUnlessBroken(row) {
  if (row.isBroken) throw new Error("This row is broken.");
  return toCents(row);
}

const createRowsMigration = (convert) => ({
  from: { rows: store.table() },
  rows: { rows: convert },
});

const bindTyped = (target) => ({
  ...typedLedger.client(target),
  followCount: () => typedLedger.live(target, "count"),
  files: target.files,
  close: () => target.close(),
});

const bindStore = (target) => ({
  append: target.commands.append,
  setNote: target.commands.setNote,
  give: target.commands.give,
  getNote: target.queries.getNote,
  count: target.queries.count,
  read: target.queries.read,
  files: target.files,
  async *followCount() {
    for await (const { result } of target.live.count()) yield result;
  },
  close: () => target.close(),
});

async function startCore(options, stateMachine) {
  const node = core.createNode(options, { stateMachine, continuousBackup, allowFileClients: true });
  await node.start();
  return node;
}

async function startStore(options, migration) {
  const changes = migration && { version: 2, migrations: { 2: migration } };
  const started = await store.startNode(store.defineStore({ ...storeLedger, ...changes }), options);
  return { ...bindStore(started), node: started.cluster };
}

const connectStore = (options) => bindStore(store.connect(options));

export const ledgers = {
  typed: {
    async start(options) {
      const node = await startCore(options, typedLedger.create());
      return { ...bindTyped(node), node };
    },
    connect: async (options) => bindTyped(await core.connect(options)),
  },
  store: { start: startStore, connect: connectStore },
  "store with many steps": { start: (options) => startStore(options, convertInSteps) },
  "store with one step": { start: (options) => startStore(options, convertAtOnce) },
  "store with failing rows": {
    start: (options) => startStore(options, createRowsMigration(convertUnlessBroken)),
  },
  "store with rows": { start: (options) => startStore(options, createRowsMigration(toCents)) },
  lmdb: {
    async start(options) {
      const { lmdbEngine } = await import("@octopii/store-lmdb");
      return startStore({ ...options, engine: lmdbEngine() });
    },
    connect: connectStore,
  },
};
