/** The worker process of one system. Its argument is a {@link Target}, and its parent calls it. */
import { type ConnectOptions, connect } from "@octopii/store";
import { defineWork } from "./work.ts";

export type Target =
  | { readonly system: "octopii"; readonly options: ConnectOptions }
  | { readonly system: "bullmq"; readonly port: number }
  | { readonly system: "graphile"; readonly connectionString: string };

/** A number waits until that many jobs have started since `start`. */
export type Request = "start" | "stop" | number;

const concurrency = 100;
const target = JSON.parse(process.argv[2] ?? "") as Target;
/** When each job started, on the monotonic clock that all processes share. */
let starts: number[] = [];
let awaited = 0;
let stop: (() => Promise<void>) | undefined;

const reply = (): unknown => process.send?.(starts[awaited - 1] ?? 0);

function onStart(): void {
  if (starts.push(Number(process.hrtime.bigint()) / 1e6) === awaited) reply();
}

async function start(): Promise<() => Promise<void>> {
  if (target.system === "octopii") {
    const client = connect(target.options);
    client.jobs.startWorker(defineWork(onStart), { concurrency });
    return () => client.close();
  }
  if (target.system === "bullmq") {
    const { Worker } = await import("bullmq");
    const connection = { host: "127.0.0.1", port: target.port };
    const worker = new Worker("empty", async () => onStart(), { connection, concurrency });
    await worker.waitUntilReady();
    return () => worker.close();
  }
  const { Logger, run } = await import("graphile-worker");
  const runner = await run({
    taskList: { empty: onStart },
    logger: new Logger(() => (level, message) => {
      if (level === "error") process.stderr.write(`${message}\n`);
    }),
    preset: {
      // Apart from the concurrency, these are from https://worker.graphile.org/docs/performance.
      worker: {
        connectionString: target.connectionString,
        concurrentJobs: concurrency,
        maxPoolSize: 25,
        localQueue: { size: 500 },
        completeJobBatchDelay: 0,
        failJobBatchDelay: 0,
      },
    },
  });
  return () => runner.stop();
}

async function handle(request: Request): Promise<void> {
  awaited = typeof request === "number" ? request : 0;
  if (request === "start") {
    starts = [];
    stop = await start();
  } else if (request === "stop") await stop?.();
  if (starts.length >= awaited) reply();
}

process.on("message", (request: Request) => void handle(request));
process.once("disconnect", () => process.exit());
