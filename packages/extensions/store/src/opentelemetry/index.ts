/**
 * Connects a store to OpenTelemetry. Requires `@opentelemetry/api`.
 *
 * @packageDocumentation
 */
import {
  type Context,
  context,
  createTraceState,
  isSpanContextValid,
  // oxlint-disable-next-line id-match -- The name belongs to OpenTelemetry.
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  SpanKind,
  SpanStatusCode,
  trace,
} from "@opentelemetry/api";
import { aTraceContext } from "../definition/rules.ts";
import { isRejection } from "../definition/store.ts";
import type { Tracing } from "../definition/tracing.ts";

const kinds = { call: SpanKind.CLIENT, command: SpanKind.SERVER, job: SpanKind.CONSUMER };

/**
 * The `tracing` option of a node or a client. It records spans with the global tracer provider.
 * Calls and jobs carry the W3C `traceparent` and `tracestate`, but no baggage.
 *
 * In a command, add to `trace.getActiveSpan()` instead of ending a span, because an exporter may
 * create a promise, which fails the handler. Timers and live queries are not traced. Spans have
 * error messages, but no inputs or results.
 */
export const openTelemetry: Tracing = {
  trace({ name, kind, parent, attributes, signal }, run) {
    const outer = kind === "call" ? context.active() : parseContext(parent);
    // Background calls would each start a trace.
    if (kind === "call" && trace.getSpan(outer) === undefined) return run(undefined);
    const options = { kind: kinds[kind], ...(attributes && { attributes }) };
    const span = trace.getTracer("@octopii/store").startSpan(name, options, outer);
    const fail = (error: unknown) => endWithError(span, error);
    const end = () => span.isRecording() && span.end();
    signal?.addEventListener("abort", () => fail(signal.reason));
    try {
      const active = trace.setSpan(outer, span);
      const result = context.with(active, run, undefined, formatContext(span.spanContext()));
      if (result instanceof Promise) result.then(end, fail);
      else end();
      return result;
    } catch (error) {
      fail(error);
      throw error;
    }
  },
};

function endWithError(span: Span, error: unknown): void {
  if (!span.isRecording()) return;
  const { code, name, message } = (error instanceof Error ? error : {}) as Record<string, unknown>;
  span.setAttribute("error.type", String(code ?? name ?? "_OTHER"));
  // A rejection is a result that the application intends, like HTTP's status 409.
  if (!isRejection(error))
    span.setStatus({ code: SpanStatusCode.ERROR, message: String(message ?? "") });
  span.end();
}

/** Returns the `traceparent`, followed by a space and the `tracestate` if that fits. */
function formatContext(span: SpanContext): string | undefined {
  if (!isSpanContextValid(span)) return undefined;
  const flags = span.traceFlags.toString(16).padStart(2, "0");
  const parent = `00-${span.traceId}-${span.spanId}-${flags}`;
  const whole = `${parent} ${span.traceState?.serialize() ?? ""}`.trimEnd();
  return aTraceContext.accepts(whole) ? whole : parent;
}

function parseContext(text = ""): Context {
  const [, traceId, spanId, flags = "", state] =
    /^00-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})(?: (.+))?$/.exec(text) ?? [];
  if (traceId === undefined || spanId === undefined) return ROOT_CONTEXT;
  return trace.setSpanContext(ROOT_CONTEXT, {
    traceId,
    spanId,
    traceFlags: Number.parseInt(flags, 16),
    isRemote: true,
    ...(state && { traceState: createTraceState(state) }),
  });
}
