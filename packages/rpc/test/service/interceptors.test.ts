import { tracingChannel } from "node:diagnostics_channel";
import { context, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  type Interceptor,
  type RpcContext,
  RpcError,
  type ServiceClient,
  type ServiceHandlers,
} from "../../src/index.ts";
import { openTelemetryInterceptor } from "../../src/opentelemetry/index.ts";
import type { InterceptedCall } from "../../src/service/interceptor.ts";
import { collect, numberHandlers, numbers, start } from "./fixture.ts";

type Client = ServiceClient<typeof numbers>;

/** Handlers that call `observe`. Streams call it after their first message. */
function createHandlers(observe: (context: RpcContext) => void): ServiceHandlers<typeof numbers> {
  const respond = (_: unknown, context: RpcContext) => {
    observe(context);
    return 7;
  };
  async function* stream(request: unknown, context: RpcContext) {
    yield 1;
    yield respond(request, context);
  }
  return { double: respond, sum: respond, count: stream, negate: stream };
}

function fail(): never {
  throw new RpcError("NOT_FOUND", "No such number.");
}

describe.each<[string, number | undefined, (client: Client) => Promise<unknown>]>([
  ["double", 7, (client) => client.double(1)],
  ["count", undefined, (client) => collect(client.count(1))],
  ["sum", 7, (client) => client.sum([1])],
  ["negate", undefined, (client) => collect(client.negate([1]))],
])("a call to numbers.%s", (method, result, call) => {
  const record =
    (name: string, events: unknown[]): Interceptor =>
    async ({ metadata }, next) => {
      metadata.path = (metadata.path ?? "") + name;
      events.push([name, await next().catch((error) => error.status)]);
    };

  it("passes through the interceptors of both sides in order", async () => {
    const events: unknown[] = [];
    const handlers = createHandlers(({ metadata }) => events.push(metadata.path));
    const { client } = await start(numbers, handlers, {
      client: [record("a", events), record("b", events)],
      server: [record("c", events), record("d", events)],
    });
    await call(client);
    expect(events).toEqual(["abcd", ...["d", "c", "b", "a"].map((name) => [name, result])]);
  });

  it("fails even if an interceptor catches the error", async () => {
    const events: unknown[] = [];
    const both = { client: [record("a", events)], server: [record("b", events)] };
    const { client } = await start(numbers, createHandlers(fail), both);
    await expect(call(client)).rejects.toMatchObject({ status: "NOT_FOUND" });
    expect(events.flat()).toEqual(["b", "NOT_FOUND", "a", "NOT_FOUND"]);
  });

  it.each(["client", "server"])("is rejected by an interceptor on the %s", async (side) => {
    const observe = vi.fn();
    const reject = vi.fn<Interceptor>(async () => undefined).mockImplementationOnce(fail);
    const { client } = await start(numbers, createHandlers(observe), { [side]: [reject] });
    await expect(call(client)).rejects.toMatchObject({ status: "NOT_FOUND" });
    await expect(call(client)).rejects.toThrow("without calling next()");
    expect(observe).not.toHaveBeenCalled();
  });

  it("is published on the tracing channels", async () => {
    const events: string[] = [];
    const { client } = await start(numbers, createHandlers(fail));
    for (const side of ["client", "server"]) {
      const log = (event: string) => (message: object) =>
        void events.push(`${side} ${event} ${(message as InterceptedCall).method}`);
      const subscribers = { start: log("start"), error: log("error"), asyncEnd: log("end") };
      const channel = tracingChannel(`octopii.rpc.${side}`);
      channel.subscribe(subscribers as never);
      onTestFinished(() => void channel.unsubscribe(subscribers as never));
    }
    await expect(call(client)).rejects.toThrow("No such number.");
    expect(events).toEqual(
      [
        "client start",
        "server start",
        "server error",
        "server end",
        "client error",
        "client end",
      ].map((event) => `${event} numbers.${method}`),
    );
  });

  it("joins the caller's OpenTelemetry trace through W3C trace context", async () => {
    const exporter = new InMemorySpanExporter();
    new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
    onTestFinished(() => {
      for (const api of [trace, context, propagation]) api.disable();
    });
    const tracer = trace.getTracer("test");
    let traceparent: string | undefined;
    const handlers = createHandlers(({ metadata }) => {
      traceparent = metadata.traceparent;
      tracer.startSpan("work").end();
      fail();
    });
    const chain = [openTelemetryInterceptor];
    const { client } = await start(numbers, handlers, { client: chain, server: chain });
    await tracer.startActiveSpan("root", (span) => call(client).catch(() => span.end()));

    const spans = exporter.getFinishedSpans();
    const ids = spans.map((span) => span.spanContext());
    expect(spans.map(({ name, kind, status }) => [name, kind, status.code])).toEqual([
      ["work", SpanKind.INTERNAL, SpanStatusCode.UNSET],
      [`numbers.${method}`, SpanKind.SERVER, SpanStatusCode.ERROR],
      [`numbers.${method}`, SpanKind.CLIENT, SpanStatusCode.ERROR],
      ["root", SpanKind.INTERNAL, SpanStatusCode.UNSET],
    ]);
    const parents = spans.slice(0, 3).map((span) => span.parentSpanContext?.spanId);
    expect(parents).toEqual(ids.slice(1).map((id) => id.spanId));
    expect(traceparent).toBe(`00-${ids[3]?.traceId}-${ids[2]?.spanId}-01`);
    expect(spans[2]?.attributes["error.type"]).toBe("NOT_FOUND");
  });
});

it("finishes the interceptors of both sides when the caller leaves a stream", async () => {
  const onEnd = vi.fn();
  const chain: Interceptor[] = [(_, next) => next().finally(onEnd)];
  const { client } = await start(numbers, numberHandlers, { client: chain, server: chain });
  for await (const _ of client.count(Number.POSITIVE_INFINITY)) break;
  await vi.waitFor(() => expect(onEnd).toHaveBeenCalledTimes(2), { timeout: 20_000 });
});
