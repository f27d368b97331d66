/** A structured logger with pino's signature: fields first, then the message. */
export interface Logger {
  trace(fields: Readonly<Record<string, unknown>>, message: string): void;
  debug(fields: Readonly<Record<string, unknown>>, message: string): void;
  info(fields: Readonly<Record<string, unknown>>, message: string): void;
  warn(fields: Readonly<Record<string, unknown>>, message: string): void;
  error(fields: Readonly<Record<string, unknown>>, message: string): void;
  /** Returns a logger that adds `bindings` to every record. */
  child?(bindings: Readonly<Record<string, unknown>>): Logger;
}

/** A metric that only increases. */
export interface Counter {
  add(amount: number): void;
}

/** A metric that holds the most recently set value. */
export interface Gauge {
  set(value: number): void;
}

/** A metric that records a distribution of values. */
export interface Histogram {
  record(value: number): void;
}

/**
 * The labels of one instrument. They are fixed at creation, so recording a value does not allocate.
 */
export type MetricLabels = Readonly<Record<string, string>>;

/**
 * Creates metric instruments. Names follow the Prometheus conventions and use base units, for
 * example `octopii_raft_commit_latency_seconds`. The same name and labels always return the same
 * instrument.
 */
export interface Metrics {
  counter(name: string, labels?: MetricLabels): Counter;
  gauge(name: string, labels?: MetricLabels): Gauge;
  histogram(name: string, labels?: MetricLabels): Histogram;
}
