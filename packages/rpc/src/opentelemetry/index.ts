/**
 * Connects RPC services to OpenTelemetry. Requires `@opentelemetry/api`.
 *
 * @packageDocumentation
 */
import {
  context,
  propagation,
  // oxlint-disable-next-line id-match -- The name belongs to OpenTelemetry.
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
} from "@opentelemetry/api";
import { isRpcError } from "../errors.ts";
import type { Interceptor } from "../service/interceptor.ts";

/**
 * An interceptor for clients and servers that records a span for each call. It uses the global
 * tracer provider and propagator, so by default the call's metadata carries W3C trace context
 * (`traceparent` and `tracestate`). The span of a stream lasts until the stream ends.
 */
export const openTelemetryInterceptor: Interceptor = async (call, next) => {
  const isServer = call.context !== null;
  const parent = isServer ? propagation.extract(ROOT_CONTEXT, call.metadata) : context.active();
  const span = trace.getTracer("@octopii/rpc").startSpan(
    call.method,
    {
      kind: isServer ? SpanKind.SERVER : SpanKind.CLIENT,
      attributes: { "rpc.system.name": "octopii", "rpc.method": call.method },
    },
    parent,
  );
  const active = trace.setSpan(parent, span);
  if (!isServer) propagation.inject(active, call.metadata);
  try {
    await context.with(active, next);
  } catch (error) {
    const isError = error instanceof Error;
    span.setAttribute(
      "error.type",
      isRpcError(error) ? error.status : isError ? error.name : "_OTHER",
    );
    span.setStatus({ code: SpanStatusCode.ERROR, ...(isError && { message: error.message }) });
    throw error;
  } finally {
    span.end();
  }
};
