import { createRuntime, defineWorkerTask, isRuntimeError } from "@octopii/runtime";

const primes = new URL("./primes.ts", import.meta.url);
const countPrimes = defineWorkerTask<typeof import("./primes.ts").countPrimes>(
  primes,
  "countPrimes",
);
const spin = defineWorkerTask<typeof import("./primes.ts").spin>(primes, "spin");

const runtime = createRuntime(
  { workers: 2, maxQueuedRuns: 8 },
  {
    onEvent(event) {
      if (event.type === "taskFailed") console.log(`${event.task} failed: ${String(event.error)}`);
    },
  },
);

// A background task that loops until the runtime closes.
let beats = 0;
const heartbeat = runtime.spawn(
  async ({ sleep }) => {
    for (;;) {
      await sleep(5);
      beats += 1;
    }
  },
  { name: "heartbeat", onClose: "cancel" },
);

// CPU-bound work: four jobs on two worker threads, while the main thread stays responsive.
const step = 200_000;
const pieces = [0, 1, 2, 3].map((i) =>
  runtime.run(countPrimes, { from: i * step, to: (i + 1) * step }),
);
const counts = await Promise.all(pieces);
const total = counts.reduce((sum, count) => sum + count);
console.log(`${total} primes below ${4 * step}; heartbeat kept running: ${beats > 0}`);

// Aborting a running call terminates its thread, and a new thread replaces it.
const timeout = new AbortController();
setTimeout(() => timeout.abort(new Error("too long")), 100);
await runtime
  .run(spin, undefined, { signal: timeout.signal })
  .catch((error: unknown) => console.log(`the endless call was aborted: ${String(error)}`));

// The queue is bounded: two calls run, eight wait, and the eleventh is rejected.
const burst = await Promise.allSettled(
  Array.from({ length: 11 }, () => runtime.run(countPrimes, { from: 0, to: 1_000 })),
);
const rejected = burst.filter(
  (call) => call.status === "rejected" && isRuntimeError(call.reason, "OCTOPII_RUNTIME_BUSY"),
);
console.log(`${burst.length - rejected.length} of ${burst.length} calls accepted`);

// A failed task emits one event and does not affect other tasks. `join()` rejects with its error.
const fragile = runtime.spawn(() => Promise.reject(new Error("out of ink")), { name: "printer" });
await fragile.join().catch((error: unknown) => console.log(`joined: ${String(error)}`));

// Graceful shutdown: work in progress finishes, the loop is cancelled, and the threads exit.
const lastWork = runtime.spawn(async ({ sleep }) => {
  await sleep(50);
  return "saved";
});
const { abandoned } = await runtime.close({ deadlineMs: 2_000 });
console.log(
  `last work: ${await lastWork.join()}, heartbeat: ${heartbeat.status}, abandoned: ${abandoned.length}`,
);
