import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { connect } from "@octopii/store";
import { Queue as BullQueue } from "bullmq";
import { makeWorkerUtils } from "graphile-worker";

import { startPostgres } from "../cluster/databases/postgres-cluster.ts";
import { startRedis } from "../cluster/databases/redis-cluster.ts";
import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import { getProfileFlags } from "../cluster/probed-member.ts";
import { postgresSettings } from "../tables/users-postgres.ts";
import type { Work } from "./work.ts";
import type { Request, Target } from "./worker.ts";

/** Three servers, a producer in this process, and a worker process. */
export interface System {
  enqueueOne(): Promise<unknown>;
  /** Enqueues `count` jobs in one call. */
  enqueue(count: number): Promise<unknown>;
  hasUnfinishedJobs(): Promise<boolean>;
  /** For a number n, resolves with the time at which the nth job started. */
  callWorker(request: Request): Promise<number>;
  close(): Promise<void>;
}

function forkWorker(target: Target, closeServers: () => Promise<void>) {
  const execArgv = [...getProfileFlags(`jobs-${target.system}-worker`), ...process.execArgv];
  const child = fork(join(import.meta.dirname, "worker.ts"), [JSON.stringify(target)], {
    execArgv,
  });
  const exited = once(child, "exit");
  const running = new AbortController();
  child.once("exit", () => running.abort(new Error(`The ${target.system} worker exited.`)));
  return {
    async callWorker(request: Request): Promise<number> {
      child.send(request);
      return (await once(child, "message", { signal: running.signal }))[0];
    },
    async close(): Promise<void> {
      if (child.connected) child.disconnect();
      await exited;
      await closeServers();
    },
  };
}

export async function startOctopii(directory: string): Promise<System> {
  const cluster = await startOctopiiCluster({ directory, script: "../jobs/work-node.ts" });
  const options = await cluster.getConnectOptions();
  const client = connect<Work>(options);
  return {
    enqueueOne: () => client.jobs.enqueue("empty", null),
    enqueue: (count) => client.commands.enqueue(count, { timeoutMs: 120_000 }),
    hasUnfinishedJobs: async () =>
      (await client.jobs.status()).some(({ counts }) => counts.waiting + counts.active > 0),
    ...forkWorker({ system: "octopii", options }, async () => {
      await client.close();
      await cluster.close();
    }),
  };
}

export async function startBullMq(directory: string): Promise<System> {
  const { port, close } = await startRedis(directory);
  const queue = new BullQueue("empty", {
    connection: { host: "127.0.0.1", port },
    defaultJobOptions: { removeOnComplete: true },
  });
  return {
    enqueueOne: () => queue.add("empty", {}),
    enqueue: (length) => queue.addBulk(Array.from({ length }, () => ({ name: "empty", data: {} }))),
    hasUnfinishedJobs: async () => (await queue.getJobCountByTypes("waiting", "active")) > 0,
    ...forkWorker({ system: "bullmq", port }, async () => {
      await queue.close();
      await close();
    }),
  };
}

export async function startGraphile(directory: string): Promise<System> {
  const { pool, close } = await startPostgres(directory, postgresSettings);
  const connectionString = `postgres://postgres@127.0.0.1:${pool.options.port}/postgres`;
  const utils = await makeWorkerUtils({ connectionString });
  await utils.migrate();
  return {
    enqueueOne: () => utils.addJob("empty", {}),
    enqueue: (length) =>
      utils.addJobs(Array.from({ length }, () => ({ identifier: "empty", payload: {} }))),
    hasUnfinishedJobs: async () =>
      (await pool.query("SELECT FROM graphile_worker.jobs LIMIT 1")).rowCount === 1,
    ...forkWorker({ system: "graphile", connectionString }, async () => {
      await utils.release();
      await close();
    }),
  };
}
