import { type Rule, text, withMethods } from "@octopii/common";

export const aTracing: Rule = withMethods("openTelemetry of @octopii/store/opentelemetry", "trace");

/** A context is sent with a call and stored with a job, so it must be small. */
export const aTraceContext: Rule = text("a trace context", /^[ -~]{1,256}$/);
