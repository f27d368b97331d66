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

const storeLedger = store.defineStore({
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

async function startStore(options) {
  const started = await store.startNode(storeLedger, options);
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
  lmdb: {
    async start(options) {
      const { lmdbEngine } = await import("@octopii/store-lmdb");
      return startStore({ ...options, engine: lmdbEngine() });
    },
    connect: connectStore,
  },
};
