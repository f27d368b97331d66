// One process of a generated sequence. It writes until it is stopped, and appends its events to a
// file that all processes share, which survives SIGKILL. It is JavaScript and uses the built
// package, because compiling the sources would cost more than the rest of the test.
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { defineStore, openStore, table } from "@octopii/store";

const { directory, traceFile, brokenVersion, id, program } = JSON.parse(process.argv[2]);
const { kind, version, release, asks } = program;

function record(type, fields) {
  appendFileSync(traceFile, `${JSON.stringify({ type, id, ...fields })}\n`);
}

const migrations = {};
for (let target = 2; target <= version; target++) {
  const step = () => {
    record("migration");
    if (target === brokenVersion) throw new Error("This migration is broken.");
  };
  migrations[target] = { from: {}, step };
}

const definition = defineStore({
  name: "sequence",
  version,
  release,
  migrations,
  tables: { counts: table() },
  commands: {
    write({ db, enqueue }, key) {
      record("command");
      db.counts.set(key, (db.counts.get(key) ?? 0) + 1);
      if (key.endsWith("0") || key.endsWith("5")) enqueue("report", key);
      return id;
    },
  },
  settings: { code: { version, release } },
  queries: {
    contents: ({ db, getSettings }) => ({
      rows: [...db.counts.iterate()].map(({ key, value }) => [key, value]),
      declared: getSettings("code"),
    }),
  },
  jobs: { report: async () => record("job") },
});
// A call must outlast several handovers on a busy machine.
const requestTimeoutMs = 45_000;
const store = openStore(definition, { directory, requestTimeoutMs, listenAddress: "127.0.0.1:0" });

// Each line on stdin requests the rows. The end of stdin means that the test has ended.
process.stdin.on(
  "data",
  () => void store.queries.contents().then((contents) => record("rows", contents)),
);
process.stdin.on("end", () => process.exit(1));

try {
  if (kind === "server" || kind === "next build") await store.start();
  if (kind === "alone") await store.startAlone(asks);
} catch (error) {
  record("startFailed", { code: error.code, message: error.message });
  process.exit(1);
}
record("started");

for (let count = 0; ; count++) {
  const key = `${id}/${count}`;
  record("sent", { key });
  await store.commands.write(key, { timeoutMs: 3_000 }).then(
    (owner) => record("acknowledged", { key, owner }),
    ({ code, outcome, message }) => record("failed", { key, code, outcome, message }),
  );
  // Limits the rate of the writes. No check depends on this delay.
  await sleep(150);
}
