// A node or a client of the release that is installed beside this file. It runs the operations that
// the test sends over IPC.
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { Session } from "node:inspector";
import { buffer } from "node:stream/consumers";
import { listBackups } from "@octopii/backup";
import { createSecret, loadSecret } from "@octopii/certificates";
import { ledgers, newValues } from "./ledgers.mjs";

/** No call may fail, even if a failover is slow on a busy machine. */
const patient = { timeoutMs: 60_000 };
const pageRows = 1_000;
let ledger;

let liveCount = 0;

/** IPC cannot carry a Temporal value. */
const describe = (value) => value && `${value.constructor.name} ${value.toString()}`;

const operations = {
  async start(kind, options) {
    ledger = await ledgers[kind].start(options);
  },
  async connect(kind, addresses, secret) {
    const issuer = await loadSecret({ secret });
    const credentials = await issuer.issueClientCredentials({ name: "client" });
    ledger = await ledgers[kind].connect({ addresses, credentials });
  },
  close: () => ledger.close(),
  createSecret,
  listBackups,
  callNode: (method, ...args) => ledger.node[method](...args),
  append: (rows, options) => ledger.append(rows, { ...patient, ...options }),
  count: () => ledger.count(undefined, patient),
  sendNewValue: (options) => ledger.setNote(newValues.instant, options),
  storeNewValue: (options) => ledger.setNote(null, options),
  getNewValue: async (name, options) => describe(await ledger.give(name, options)),
  getNote: async () => describe(await ledger.getNote(undefined, patient)),
  putFile: (name, bytes) => ledger.files.put(name, bytes, patient),

  upload: (bytes, options) => ledger.files.upload(bytes, options),
  setNote: (note) => ledger.setNote(note, patient),

  async hashFiles(names) {
    const hashes = [];
    for (const name of names)
      hashes.push(hash("sha256", await buffer(await ledger.files.open(name, patient))));
    return hashes;
  },

  /** Returns the rows of this node's own replica, once it has every acknowledged one. */
  async readReplica() {
    const count = await operations.count();
    const rows = [];
    for (let from = 0; from < count; from += pageRows) {
      const range = { from, to: Math.min(count, from + pageRows) };
      rows.push(...(await ledger.read(range, { ...patient, consistency: "stale" })));
    }
    return rows;
  },

  async followCount() {
    for await (const count of ledger.followCount()) {
      assert(count >= liveCount, `The live query went back from ${liveCount} to ${count}.`);
      liveCount = count;
    }
  },
  getLiveCount: () => liveCount,

  /** Returns the URL of each file that V8 has compiled. */
  listScripts() {
    const urls = [];
    const session = new Session();
    session.connect();
    session.on("Debugger.scriptParsed", ({ params }) => urls.push(params.url));
    session.post("Debugger.enable");
    session.disconnect();
    return urls.filter((url) => url.startsWith("file:"));
  },
};

async function respond({ id, operation, args }) {
  try {
    process.send({ id, result: await operations[operation](...args) });
  } catch (error) {
    process.send({ id, error: `${error.code}: ${error.message}` });
  }
}

process.on("message", (request) => void respond(request));
process.on("disconnect", () => process.exit(1));
