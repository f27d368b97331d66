import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { context, createTraceState, propagation, SpanStatusCode, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { afterAll, beforeEach, expect, it } from "vitest";
import { connect, defineStore, type Store, type Tracing } from "../src/index.ts";
import { openTelemetry } from "../src/opentelemetry/index.ts";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const tracer = trace.getTracer("test");
const mark = (name: string) => tracer.startSpan(name).end();
beforeEach(() => exporter.reset());
// Test files share processes, and OpenTelemetry ignores a second registration.
afterAll(() => {
  for (const api of [trace, context, propagation]) api.disable();
});

const shop = defineStore({
  name: "shop",
  commands: {
    order({ enqueue }, failures: number): string {
      const span = tracer.startSpan("in command");
      // The exporter creates a promise, which a command must not do.
      queueMicrotask(() => span.end());
      return enqueue("mail", failures);
    },
    orderMany({ enqueue }, count: number): void {
      for (let n = 0; n < count; n++) enqueue("mail", 0, { delayMs: 3_600_000 });
    },
    record: () => true,
    refuse: ({ reject }) => reject("SOLD_OUT"),
  },
  queries: { read: () => 1 },
  jobs: {
    mail: {
      maxAttempts: 2,
      async run(failures: number, { attempt, complete }): Promise<void> {
        await Promise.resolve();
        mark("in job");
        if (attempt <= failures) throw new RangeError("The mailbox is full");
        await complete.record();
      },
    },
    hang: { timeoutMs: 100, maxAttempts: 1, run: () => new Promise(() => undefined) },
  },
});

async function start(
  options: { tracing?: Tracing; maxEntryBytes?: number } = { tracing: openTelemetry },
) {
  const cluster = await startCluster(shop, { options });
  const client = connect<typeof shop>(
    { addresses: members.map(({ address }) => address), tracing: openTelemetry },
    getSystem(cluster.world.process("client", { identity: asClient() })),
  );
  return { ...cluster, client };
}

const request = <T>(name: string, run: () => Promise<T>): Promise<T> =>
  tracer.startActiveSpan(name, (span) => run().finally(() => span.end()));

const order = (store: Store<typeof shop>, name: string, failures = 0, idempotencyKey?: string) =>
  request(name, async () =>
    store.jobs.wait(await store.commands.order(failures, { idempotencyKey })),
  );

/** Returns the path from its root to each span that has no children. */
function listPaths(): string[] {
  const spans = exporter.getFinishedSpans();
  const getParent = ({ parentSpanContext }: ReadableSpan) =>
    spans.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
  const getPath = (span: ReadableSpan | undefined): string[] =>
    span ? [...getPath(getParent(span)), span.name] : [];
  const leaves = spans.filter((span) => !spans.map(getParent).includes(span));
  return leaves.map((span) => getPath(span).join(" > ")).sort();
}

const getOrderPaths = (name: string, attempts = 1): string[] =>
  [
    ...Array.from({ length: attempts }, () => "Job mail > in job"),
    "Job mail > jobs.complete > Command record",
    "in command",
  ].map((path) => `${name} > commands.order > Command order > ${path}`);

const findSpans = (name: string) => exporter.getFinishedSpans().filter((one) => one.name === name);

it("keeps each request of a batch in its own trace, from a client and from any node", async () => {
  const { run, client, follower, leader, world } = await start();
  const stores = Object.entries({ client, follower: follower(), leader: leader() });
  const calls = stores.flatMap(([name, store]) => [
    order(store, `${name} 1`),
    store.commands.record(),
    order(store, `${name} 2`, 0, name),
  ]);
  await run(Promise.all(calls));
  await world.runFor(100);
  const names = stores.flatMap(([name]) => [`${name} 1`, `${name} 2`]);
  expect(listPaths()).toEqual(names.flatMap((name) => getOrderPaths(name)));
});

it("keeps the retries of a job and of its dead letter in the trace, across a failover", async () => {
  const { run, client, crashLeader, world } = await start();
  const id = await run(request("POST", () => client.commands.order(2)));
  await expect(run(client.jobs.wait(id))).rejects.toThrow("The mailbox is full");
  await crashLeader();
  await run(client.jobs.retry(id));
  await expect(run(client.jobs.wait(id))).rejects.toThrow("The mailbox is full");
  await world.runFor(100);
  expect(listPaths()).toEqual(getOrderPaths("POST", 4).filter((path) => !path.includes("record")));
  expect(findSpans("Job mail")).toMatchObject(
    [1, 2, 1, 2].map((attempt) => ({
      status: { code: SpanStatusCode.ERROR },
      attributes: { "error.type": "RangeError", "octopii.job.attempt": attempt },
    })),
  );
});

it("accepts an idempotency key again in another trace", async () => {
  const { run, client } = await start();
  await run(order(client, "first", 0, "key"));
  await run(order(client, "second", 0, "key"));
  expect(listPaths()).toEqual([...getOrderPaths("first"), "second > commands.order"]);
});

it("traces queries, rejections, and an enqueued job that times out", async () => {
  const { run, client } = await start();
  const work = async () => {
    await client.queries.read();
    await client.commands.refuse().catch(() => undefined);
    await client.jobs.wait(await client.jobs.enqueue("hang")).catch(() => undefined);
  };
  await run(request("GET", work));
  expect(listPaths()).toEqual([
    "GET > commands.refuse > Command refuse",
    "GET > jobs.enqueue > Job hang",
    "GET > queries.read",
  ]);
  expect([...findSpans("Command refuse"), ...findSpans("Job hang")]).toMatchObject([
    { status: { code: SpanStatusCode.UNSET }, attributes: { "error.type": "SOLD_OUT" } },
    { status: { code: SpanStatusCode.ERROR }, attributes: { "error.type": "OCTOPII_TIMEOUT" } },
  ]);
});

it("passes on the sampling decision and the trace state", async () => {
  const { run, client } = await start();
  const ids = { traceId: "a".repeat(32), spanId: "b".repeat(16) };
  const orderWith = (traceFlags: number) => {
    const parent = { ...ids, traceFlags, traceState: createTraceState("vendor=1") };
    return context.with(trace.setSpanContext(context.active(), parent), order, null, client, "PUT");
  };
  await run(orderWith(0));
  expect(listPaths()).toEqual([]);
  await run(orderWith(1));
  expect(findSpans("in job")[0]?.spanContext().traceState?.get("vendor")).toBe("1");
});

it("commits a command with many jobs, whatever the size of its trace state", async () => {
  const { run, client } = await start({ tracing: openTelemetry, maxEntryBytes: 128 * 1024 });
  const traceState = createTraceState(`vendor=${"x".repeat(190)}`);
  const parent = { traceId: "a".repeat(32), spanId: "b".repeat(16), traceFlags: 1, traceState };
  const traced = trace.setSpanContext(context.active(), parent);
  const ordering = context.with(traced, () => client.commands.orderMany(500));
  await expect(run(ordering)).resolves.toBeUndefined();
});

it("records nothing on nodes without the option, which still serve a traced client", async () => {
  const { run, client, follower } = await start({});
  await run(Promise.all([order(client, "client"), order(follower(), "follower")]));
  const own = ["in command", "in command", "in job", "in job"];
  expect(listPaths()).toEqual(["client > commands.order", "follower", ...own]);
});

it("refuses an option that cannot record spans", async () => {
  await expect(start({ tracing: true as never })).rejects.toThrow("@octopii/store/opentelemetry");
});
