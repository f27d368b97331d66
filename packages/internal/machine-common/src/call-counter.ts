import type { MetricLabels } from "@octopii/interfaces";

interface HandlerTotals {
  readonly kind: "command" | "query";
  readonly name: string;
  /** Includes the errors and the rejections. */
  readonly calls: number;
  readonly errors: number;
  readonly rejections: number;
  readonly durationMs: number;
  /** Not cumulative. The last bucket counts the calls above all bounds. */
  readonly buckets: readonly number[];
}

/** The upper bounds of the duration histogram's buckets. Most calls fall into the first. */
export const boundsMs: readonly number[] = [0.05, 0.25, 1, 5, 25, 100, 500];

/** Counts the calls of one command or query. Recording allocates nothing. */
export class CallCounter {
  readonly #kind: HandlerTotals["kind"];
  readonly #name: string;
  readonly #buckets = new Float64Array(boundsMs.length + 1);
  #errors = 0;
  #rejections = 0;
  #durationMs = 0;

  constructor(kind: HandlerTotals["kind"], name: string) {
    this.#kind = kind;
    this.#name = name;
  }

  /** Records `calls` that together took `durationMs`, whether or not they failed. */
  record(durationMs: number, calls = 1): void {
    let index = 0;
    while (index < boundsMs.length && durationMs > calls * (boundsMs[index] as number)) index++;
    this.#buckets[index] = (this.#buckets[index] as number) + calls;
    this.#durationMs += durationMs;
  }

  recordFailure(isRejection: boolean): void {
    if (isRejection) this.#rejections++;
    else this.#errors++;
  }

  read(): HandlerTotals {
    const buckets = [...this.#buckets];
    return {
      kind: this.#kind,
      name: this.#name,
      calls: buckets.reduce((sum, count) => sum + count),
      errors: this.#errors,
      rejections: this.#rejections,
      durationMs: this.#durationMs,
      buckets,
    };
  }
}

/** Returns the metrics of one handler. Typed machines and stores share them, and their alert. */
export function* sampleHandler(totals: HandlerTotals): Generator<[string, number, MetricLabels]> {
  const { kind, name, calls, errors, rejections, durationMs, buckets } = totals;
  // The counters start at 0, or Prometheus would miss their first increase.
  const counter = `octopii_${kind === "command" ? "commands" : "queries"}_total`;
  yield [counter, calls - errors - rejections, { name, result: "ok" }];
  yield [counter, rejections, { name, result: "rejected" }];
  yield [counter, errors, { name, result: "error" }];
  if (calls === 0) return;
  const histogram = "octopii_handler_duration_seconds";
  let cumulative = 0;
  for (const [index, count] of buckets.entries()) {
    const boundMs = boundsMs[index];
    const le = boundMs === undefined ? "+Inf" : String(boundMs / 1000);
    cumulative += count;
    yield [`${histogram}_bucket`, cumulative, { kind, name, le }];
  }
  yield [`${histogram}_sum`, durationMs / 1000, { kind, name }];
  yield [`${histogram}_count`, calls, { kind, name }];
}
