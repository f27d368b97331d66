import { noopLogger } from "@octopii/common";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { z } from "zod";
import type { EnqueueOptions, JobSettings, WorkerOptions } from "../../src/definition/jobs.ts";
import {
  connect,
  defineStore,
  type JobContext,
  type StoreDefinition,
  type StoreNodeOptions,
  table,
} from "../../src/index.ts";

type Context = JobContext<{ pay: (context: never, order: string) => number }>;
type Run = (input: string, context: Context) => unknown;

/** Starts a cluster whose job type `work` has the given settings and runs `handler.run`. */
export async function startShop(
  settings: JobSettings = {},
  options: Partial<StoreNodeOptions> = {},
) {
  const starts: { input: string; attempt: number; at: number; signal: AbortSignal }[] = [];
  const logs: string[] = [];
  const handler: { run: Run } = { run: (input) => input.length };
  const definition = defineStore({
    name: "shop",
    tables: { payments: table<number>() },
    commands: {
      order({ enqueue, db }, [input, jobOptions]: [string, EnqueueOptions?]) {
        db.payments.set("ordered", 1);
        return enqueue("work", input, jobOptions);
      },
      refuse({ enqueue, reject }) {
        enqueue("work", "rolled back");
        return reject("NO");
      },
      pay({ db, reject }, order: string) {
        if (order === "declined") return reject("DECLINED");
        db.payments.set(order, (db.payments.get(order) ?? 0) + 1);
        return 42;
      },
    },
    queries: { payments: ({ db }, order: string) => db.payments.get(order) },
    jobs: {
      work: {
        ...settings,
        input: z.string(),
        run(input, context) {
          const { attempt, signal } = context;
          starts.push({ input, attempt, signal, at: cluster.world.now() });
          return handler.run(input, context);
        },
      },
      other: (input: string) => input,
    },
  });
  const log = (_: object, message: string) => void logs.push(message);
  const logger = { ...noopLogger, warn: log, error: log };
  const cluster = await startCluster<StoreDefinition>(definition as never, {
    options,
    dependencies: { logger },
  });
  const { world } = cluster;
  const connectAs = (name: string) => {
    const process = world.process(name, { identity: asClient() });
    const addresses = members.map(({ address }) => address);
    const client = connect<typeof definition>({ addresses }, { ...getSystem(process), logger });
    return { process, client };
  };
  const { client } = connectAs("client");
  return {
    ...cluster,
    definition,
    client,
    jobs: client.jobs,
    starts,
    logs,
    handler,
    inputs: () => starts.map(({ input }) => input),
    add: (input: string, jobOptions?: EnqueueOptions) =>
      cluster.run(client.jobs.enqueue("work", input, jobOptions)),
    get: (id: string) => cluster.run(client.jobs.get(id)),
    /** Starts a worker in a process that has only a client. */
    startWorker(name: string, workerOptions?: WorkerOptions) {
      const own = connectAs(name);
      return { ...own, worker: own.client.jobs.startWorker(definition, workerOptions) };
    },
  };
}

export const hang = (): Promise<never> => new Promise(() => undefined);
