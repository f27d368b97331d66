import { randomBytes } from "node:crypto";
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type Member, readCpuMs } from "../cluster/cluster.js";
import {
  createProbedCluster,
  createProbedProcess,
  findLeader,
  type ProbedMember,
  waitUntilIdle,
} from "../cluster/probed-member.js";
import { isSelected, readSettings, repeat } from "../cluster/settings.js";
import { createRow, expectNone, median, type Row } from "../row.js";
import { withDirectory } from "../store/cluster.js";
import { mebibyte } from "./file-probes.js";
import type { NodeProbes } from "./files-process.js";
import { createNatsCluster, natsTitle } from "./nats-cluster.js";

type Caller = ProbedMember<NodeProbes>;

const fileMebibytes = 128;

/** Each row's name, its measurement, the peer's, and the goal for their ratio. */
const comparisons = [
  ["client/large-put", "client/large-put", "nats/large-put", 2],
  ["client/large-read", "client/large-read", "nats/large-read", 2],
  ["client/small-puts", "client/small-puts", "nats/small-puts", 1],
  ["leader/large-put", "leader/large-put", "nats/large-put"],
  ["leader/large-read", "leader/large-read", "nats/large-read"],
  ["leader/small-puts", "leader/small-puts", "nats/small-puts"],
  ["follower/large-put", "follower/large-put", "nats/large-put"],
  ["follower/small-puts", "follower/small-puts", "nats/small-puts"],
  ["leader/large-put-vs-lane", "leader/large-put", "leader/large-lane", 0.5],
] as const;

/** Compares replicated files with the object store of NATS, and with the bare shipping lane. */
export function benchFiles(): Promise<Row[]> {
  return withDirectory(async (directory) => {
    const { members, client } = await createProbedCluster<NodeProbes>(
      "../files/files-process.ts",
      directory,
    );
    const processes: Member[] = [...members, client];
    const nats = await createNatsCluster(directory);
    const peer =
      nats &&
      (await createProbedProcess<NodeProbes>(
        "../files/nats-client.ts",
        nats.clientOptions,
        join(directory, "nats-client"),
      ));
    if (nats && peer) processes.push(...nats.servers, peer);
    try {
      for (const one of processes) one.start();
      const leader = await findLeader([...members, client, ...(peer ? [peer] : [])]);
      const follower = members.find((member) => member !== leader) as Caller;
      const callers = { client, ...(peer && { nats: peer }), leader, follower };
      const samples = await measure(callers, processes, directory);
      return comparisons.flatMap(([name, ours, theirs, goalRatio]) => {
        if (samples[ours] === undefined) return [];
        const peerName = theirs.startsWith("nats") ? natsTitle : "the lane to one member";
        return createRow({
          name: `files/${name}`,
          unit: name.includes("large") ? "MiB/s" : "1/s",
          better: "more",
          samples: samples[ours],
          peer: { name: peerName, samples: samples[theirs] ?? [] },
          ...(goalRatio && { goalRatio }),
        });
      });
    } finally {
      await Promise.all(processes.map((one) => one.stop("SIGTERM")));
    }
  });
}

/** Returns the rates of each measurement. Every round gives each caller a turn. */
async function measure(
  callers: Readonly<Record<string, Caller>>,
  processes: readonly Member[],
  directory: string,
): Promise<Record<string, number[]>> {
  const path = join(directory, "large");
  for (let left = fileMebibytes; left > 0; left--)
    appendFileSync(path, randomBytes(mebibyte), { flush: left === 1 });
  const rounds = await repeat(readSettings(), async (durationMs) => {
    const results = new Map<string, { rate: number; cpuMs: number }>();
    const record = async (name: string, run: () => Promise<number>): Promise<void> => {
      await waitUntilIdle(processes);
      const beforeMs = readCpuMs(processes);
      const rate = await run();
      // A put returns before the third copy is complete, which must not slow the next turn down.
      await waitUntilIdle(processes);
      results.set(name, { rate, cpuMs: readCpuMs(processes) - beforeMs });
    };
    for (const [who, caller] of Object.entries(callers)) {
      if (isSelected(`${who}/large`)) {
        await record(`${who}/large-put`, () => caller.call("putLarge", path));
        await record(`${who}/large-read`, () => caller.call("readLarge", path));
        await caller.call("deleteLarge");
        if (who === "leader")
          await record("leader/large-lane", () => caller.call("shipLarge", path));
        for (const id of [1, 2, 3]) rmSync(join(directory, `node-${id}.copy`), { force: true });
      }
      if (isSelected(`${who}/small`))
        await record(`${who}/small-puts`, async () => {
          const { failures, perSecond } = await caller.call("putSmall", durationMs);
          expectNone(failures, `small puts failed for ${who}`);
          return perSecond;
        });
    }
    return results;
  });
  const samples: Record<string, number[]> = {};
  for (const name of rounds[0]?.keys() ?? []) {
    const results = rounds.flatMap((round) => round.get(name) ?? []);
    samples[name] = results.map(({ rate }) => rate);
    const cpuMs = Math.round(median(results.map((result) => result.cpuMs)));
    console.error(`files: ${name}, CPU time of all processes per round: ${cpuMs} ms`);
  }
  return samples;
}
