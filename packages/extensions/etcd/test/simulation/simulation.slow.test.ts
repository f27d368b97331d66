import assert from "node:assert/strict";
import { sometimes } from "@octopii/simulator";
import { simulateStore } from "@octopii/simulator/store";
import { type CommandContext, defineStore, type QueryContext, table } from "@octopii/store";
import { selectShard } from "@octopii/test-helpers/select-shard";
import { expect, it } from "vitest";
import { etcd } from "../../src/index.js";
import { Backend } from "../../src/module/backend.js";
import { History } from "../../src/module/history.js";
import { getTable } from "../../src/module/tables.js";
import { type Model, toDeletion } from "./model.js";
import { ttlMs, Workload } from "./workload.js";

const longSeeds = Array.from({ length: 200 }, (_, index) => index + 1);
const seeds = process.env.OCTOPII_TEST_LONG === undefined ? [1, 2, 3] : selectShard(longSeeds);

/** How a lease ended: the store's time, and the revisions around the command. */
interface Ending {
  readonly isExpiry: boolean;
  readonly now: number;
  readonly before: number;
  readonly after: number;
}
type Run = (context: CommandContext, input: bigint) => unknown;
type Command = { input: never; run: Run; access?: "read-write" };

/** Wraps the lease commands to expose the store's time, which the responses do not have. */
function defineObservedStore() {
  const keys = etcd();
  const commands = { ...(keys.commands as object) } as Record<string, Command>;
  // The workload is a client, whereas the etcd server compacts from the node's own process.
  commands["etcd.compact"] = { ...(commands["etcd.compact"] as Command), access: "read-write" };
  function wrap(name: string, observe: (run: Run) => Run): void {
    const command = commands[name] as Command;
    commands[name] = { ...command, run: observe(command.run) };
  }
  for (const name of ["etcd.grantLease", "etcd.keepLeaseAlive"])
    wrap(name, (run) => (context, input) => ({ ...Object(run(context, input)), now: context.now }));
  for (const name of ["etcd.revokeLease", "etcd.expireLease"])
    wrap(name, (run) => (context, id) => {
      const { db, now } = context;
      const [before, existed] = [new History(context).revision, hasLease(context, id)];
      const result = run(context, id);
      const ending: Ending = {
        isExpiry: name === "etcd.expireLease",
        now,
        before,
        after: new History(context).revision,
      };
      if (existed && !hasLease(context, id)) Object(db).endings.set(String(id), ending);
      return result;
    });
  return defineStore({
    name: "etcd",
    include: [{ ...keys, commands }],
    tables: { endings: table<Ending>() },
  });
}

const hasLease = (context: QueryContext, id: bigint): boolean =>
  getTable(context, "leases").get(String(id)) !== undefined;

/** Gives the model each revision when the first replica applies it, and checks the replica. */
function checkReplica(model: Model, context: QueryContext): void {
  const history = new History(context);
  const { revision, state } = history;
  model.extend(
    revision,
    history.readEvents({ from: { revision: model.revision + 1, index: 0 } }).events,
  );
  model.compactRevision = Math.max(model.compactRevision, state.compactRevision);
  for (const { key, lease } of model.range(revision))
    assert(lease === 0n || hasLease(context, lease), `The key ${key} outlives lease ${lease}`);
  if (!state.isClean) return;
  const rows = [getTable(context, "log").count(), getTable(context, "replaced").count()];
  assert.deepEqual(rows, model.countNeededRows(state.compactRevision, revision));
  if (state.compactRevision > 2) sometimes("etcd: cleaned");
}

function checkEnding({ model, renewals }: Workload, id: bigint, ending: Ending): void {
  const { isExpiry, now, before, after } = ending;
  const attached = model.range(before).filter(({ lease }) => lease === id);
  assert.equal(after - before, Math.min(attached.length, 1));
  assert.deepEqual(model.listChanges(before + 1, after), attached.map(toDeletion));
  if (!isExpiry) return;
  const idleMs = now - (renewals.get(id) ?? -Infinity);
  assert(idleMs >= ttlMs, `Lease ${id} expired ${idleMs} ms after a renewal`);
  if (attached.length > 1) sometimes("etcd: expiry of several keys");
}

// The simulator itself checks that the replicas have equal rows after each entry.
it("matches a model of revisions, events and leases under faults", {
  timeout: seeds.length * 60_000,
}, async () => {
  const definition = defineObservedStore();
  const reached = new Set<string>();
  for (const seed of seeds) {
    const workload = new Workload();
    const { model, refused } = workload;
    const [result] = await simulateStore(definition, {
      seed,
      workload: (store, context) => workload.run(new Backend(store), context),
      invariant: (context) => checkReplica(model, context as never),
      finalCheck({ db }) {
        assert.ifError(workload.mismatch);
        for (const { key, value } of db.endings.range()) checkEnding(workload, BigInt(key), value);
        assert.deepEqual(
          refused.filter((value) => model.written.has(value)),
          [],
        );
      },
    });
    for (const mark of Object.keys(result?.reached ?? {})) reached.add(mark);
  }
  expect([...reached].filter((mark) => mark.includes("etcd: ")).sort()).toEqual([
    "etcd: cleaned",
    "etcd: compacted range",
    "etcd: events",
    "etcd: expiry of several keys",
    "etcd: failed comparison",
    "etcd: keep-alive",
    "etcd: old range",
    "etcd: write",
  ]);
});
