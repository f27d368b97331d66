import { isDeepStrictEqual } from "node:util";
import type {
  LiveResult,
  Store,
  StoreDefinition,
} from "../../../packages/extensions/store/src/index.ts";
import type { Scheduler } from "../../../packages/interfaces/src/index.ts";
import { getErrorCode } from "../../../packages/internal/common/src/index.ts";
import { formatValue } from "../../../packages/testkit/simulator/src/linearizability/format-value.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import { toCoreError } from "../../../packages/testkit/simulator/src/store/store-service.ts";

const retryMs = 100;

/** A live query that returns the rows that `selects` accepts, in any order. */
export interface CheckedQuery<D extends StoreDefinition, Row> {
  readonly name: string;
  subscribe(store: Store<D>): AsyncIterable<LiveResult<Row[]>>;
  selects(row: Row): boolean;
}

interface Subscriber<D extends StoreDefinition, Row> {
  readonly store: Store<D>;
  readonly query: CheckedQuery<D, Row>;
  revision: number;
  /** Null until the current subscription has yielded. */
  result: Row[] | null;
  lastError: string;
}

/**
 * Subscribes on every node and client. Checks that revisions never go back, even in a new
 * subscription, and that each result has the rows of its revision.
 */
export class LiveChecker<D extends StoreDefinition, Row extends { readonly expiresAt: number }> {
  readonly #queries: readonly CheckedQuery<D, Row>[];
  readonly #subscribers: Subscriber<D, Row>[] = [];
  /** The committed rows by revision, including those that have expired. */
  readonly #states = new Map<number, Row[]>([[0, []]]);
  #violation: OracleViolation | null = null;

  constructor(queries: readonly CheckedQuery<D, Row>[]) {
    this.#queries = queries;
  }

  /** Records the rows after an entry, which last changed at `revision`. */
  record(revision: number, readRows: () => Row[]): void {
    if (!this.#states.has(revision)) this.#states.set(revision, readRows());
  }

  /** Subscribes until `store` is closed or its process dies. */
  follow(store: Store<D>, scheduler: Scheduler): void {
    for (const query of this.#queries) {
      const subscriber = { store, query, revision: 0, result: null, lastError: "no error" };
      this.#subscribers.push(subscriber);
      const open = (): void =>
        void this.#read(subscriber).catch((error: unknown) => {
          Object.assign(subscriber, { result: null, lastError: String(error) });
          const converted = toCoreError(error);
          if (converted instanceof OracleViolation) this.#violation ??= converted;
          else if (getErrorCode(error) !== "OCTOPII_CLOSED") scheduler.setTimer(retryMs, open);
        });
      open();
    }
  }

  /** @throws {OracleViolation} if a subscriber has received a wrong result. */
  check(): void {
    if (this.#violation !== null) throw this.#violation;
  }

  /** Describes a subscriber on `node` or on a client whose last result differs from `rows`. */
  findLag(node: Store<D>, rows: readonly Row[]): string | null {
    for (const { store, query, result, lastError } of this.#subscribers) {
      // A client may know only the addresses of removed members, so it may have no subscription.
      if (store !== node && ("cluster" in store || result === null)) continue;
      const expected = rows.filter(query.selects);
      if (result?.length === expected.length && result.every(isIn(expected))) continue;
      return `the live query ${query.name}${store === node ? "" : " of a client"} (${lastError})`;
    }
    return null;
  }

  async #read(subscriber: Subscriber<D, Row>): Promise<void> {
    const { store, query } = subscriber;
    for await (const { result, revision } of query.subscribe(store)) {
      const subject = `${query.name} yielded ${formatValue(result)} at revision ${revision}`;
      if (revision < subscriber.revision)
        throw new OracleViolation("live query", `${subject}, after ${subscriber.revision}`);
      const changedAt = Math.max(...[...this.#states.keys()].filter((one) => one <= revision));
      const rows = (this.#states.get(changedAt) as Row[]).filter(query.selects);
      const lasting = rows.filter(({ expiresAt }) => expiresAt === Infinity);
      if (!result.every(isIn(rows)) || !lasting.every(isIn(result)))
        throw new OracleViolation("live query", `${subject}, which had ${formatValue(rows)}`);
      Object.assign(subscriber, { result, revision });
    }
  }
}

const isIn =
  (rows: readonly unknown[]) =>
  (row: unknown): boolean =>
    rows.some((one) => isDeepStrictEqual(one, row));
