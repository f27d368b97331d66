import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import {
  createRandom,
  type SeededRandom,
} from "../../../packages/testkit/testing/src/random/seeded-random.js";
import { findProgram } from "../../shared/find-program.js";
import type { Message } from "./client.js";
import { Comparison } from "./comparison.js";
import type { PartContext } from "./part.js";
import { allKeys, Requests, toBytes } from "./requests.js";
import { createCluster, createEtcd, withServers } from "./servers.js";

const callsPerRound = 150;

/** Sends the same requests to etcd and to a node with each engine, and compares the responses. */
export async function runDifferential(context: PartContext): Promise<void> {
  const { directory, seed, rounds, check } = context;
  const etcd = findEtcd();
  if (etcd === undefined)
    return context.skip("etcd 3.6 or later is not installed. Run .ci/install-tools --long.");
  const servers = [await createEtcd(etcd.program, directory)];
  for (const engine of ["memory", "lmdb"] as const)
    servers.push(...(await createCluster(join(directory, engine), [engine])));
  const random = createRandom(seed);
  const comparison = new Comparison(servers, new Requests(random));
  await withServers(servers, async () => {
    for (let round = 1; round <= rounds; round++)
      await check(`round ${round} of --seed ${seed}`, () => runRound(comparison, random));
    await check("limits", () => compareLimits(comparison));
    await check("fragments", () => compareFragments(comparison));
    await check("large ranges", () => compareLargeRanges(comparison, random));
  });
  const { responses, events, errors } = comparison.totals;
  context.note(
    `${responses} responses, with ${errors.size} kinds of errors, and ${events} events equal those of etcd ${etcd.version}.`,
  );
}

function findEtcd(): { program: string; version: string } | undefined {
  for (const program of ["etcd-reference", "etcd"].map(findProgram)) {
    if (program === null) continue;
    const output = execFileSync(program, ["--version"], { encoding: "utf8" });
    const version = /etcd Version: (\S+)/.exec(output)?.[1] ?? "0";
    if (version.localeCompare("3.6", "en", { numeric: true }) >= 0) return { program, version };
  }
  return undefined;
}

async function runRound(comparison: Comparison, random: SeededRandom): Promise<void> {
  const { requests, watches } = comparison;
  await comparison.withStreams(async () => {
    await comparison.createWatch({ ...allKeys, prev_kv: true });
    for (let count = 0; count < callsPerRound; count++) {
      if (random.chance(6, 100)) await comparison.createWatch(requests.createWatch());
      if (random.chance(1, 100) && watches.size > 1)
        await comparison.cancelWatch(random.pick([...watches.keys()].slice(1)));
      if (random.chance(1, 100)) {
        // Otherwise timing would decide whether the compaction overtakes a watch.
        await comparison.compareEvents();
        const revision = Math.max(1, requests.pickRevision());
        await comparison.call("KV/Compact", { revision, physical: true });
      }
      await comparison.call(...requests.createCall());
    }
    await comparison.compareEvents();
    const start_revision = requests.compactRevision - 1;
    if (start_revision > 0) await comparison.createWatch({ ...allKeys, start_revision }, 2);
  });
}

async function compareLimits(comparison: Comparison): Promise<void> {
  const key = toBytes("a");
  const read = (length: number) => Array.from({ length }, () => ({ request_range: { key } }));
  for (const success of [
    read(128),
    read(129),
    [...read(63), { request_txn: { success: read(64) } }],
    [...read(63), { request_txn: { success: read(65) } }],
  ])
    await comparison.call("KV/Txn", { success });
  for (const size of [1_500_000, 1_600_000, 2_200_000])
    await comparison.call("KV/Put", { key, value: Buffer.alloc(size, 1) });
  // Difference: in a request with several mistakes, we report an invalid sort option first.
  for (const fields of [{ sort_order: 3 }, { sort_target: 5 }, { revision: -1 }])
    await comparison.call("KV/Range", { key, ...fields });
  await comparison.call("KV/Range", { key, revision: "9223372036854775807" });
  for (const revision of [-1, 0, "9223372036854775807"])
    await comparison.call("KV/Compact", { revision });
  // These get the shortest TTL. They have no keys, so their expiry changes nothing.
  for (const ttl of [-1, 0, 1])
    await comparison.call("Lease/LeaseGrant", { ID: 100 + ttl, TTL: ttl });
}

async function compareFragments(comparison: Comparison): Promise<void> {
  const span = { key: toBytes("large/"), range_end: toBytes("large0") };
  for (let at = 0; at < 5; at++)
    await comparison.call("KV/Put", { key: toBytes(`large/${at}`), value: Buffer.alloc(7e5, at) });
  await comparison.withStreams(async () => {
    for (const fragment of [true, false])
      await comparison.createWatch({ ...span, prev_kv: true, fragment });
    await comparison.call("KV/DeleteRange", { ...span, prev_kv: true });
    assert.equal(await comparison.compareEvents(), 1, "Exactly one watch must get fragments.");
  });
}

/** Covers ranges and watches that a node reads in several steps. */
async function compareLargeRanges(comparison: Comparison, random: SeededRandom): Promise<void> {
  const { requests } = comparison;
  const toKey = (at: number) => toBytes(`many/${String(at).padStart(4, "0")}`);
  const span = { key: toKey(0), range_end: toKey(9_999) };
  const start_revision = requests.revision + 1;
  for (let batch = 0; batch < 36; batch++) {
    const first = batch < 20 ? batch * 128 : random.below(2_400);
    const success = Array.from({ length: 128 }, (_, at): Message => {
      const key = toKey(first + at);
      return batch >= 20 && random.chance(1, 3)
        ? { request_delete_range: { key } }
        : { request_put: { key, value: Buffer.from(random.bytes(8)) } };
    });
    await comparison.call("KV/Txn", { success });
  }
  for (let count = 0; count < 16; count++)
    await comparison.call("KV/Range", {
      ...requests.createRange(),
      ...span,
      revision: random.between(start_revision + 10, requests.revision),
      limit: random.pick([0, 10, 1_000, 1_001]),
      // Only keys and values have no ties.
      ...random.pick([0, 0, 1, 2].map((sort_order) => ({ sort_order, sort_target: 0 }))),
      ...(random.chance(1, 4) && { sort_order: 2, sort_target: 4 }),
    });
  await comparison.withStreams(async () => {
    await comparison.createWatch({ ...span, start_revision, prev_kv: true });
    await comparison.compareEvents();
  });
}
