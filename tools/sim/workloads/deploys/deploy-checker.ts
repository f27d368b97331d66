import type { EngineReader } from "../../../../packages/extensions/store/src/index.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import {
  describeIndex,
  IndexChecker,
  isDeclared,
} from "../../../../packages/testkit/simulator/src/store/deploy-checks.ts";
import {
  readIndexes,
  readJobs,
  readRows,
} from "../../../../packages/testkit/simulator/src/store/stored-rows.ts";
import { checkIndexes } from "../check-indexes.ts";
import { Declarations } from "./declarations.ts";
import type { Code } from "./define-build.ts";
import type { Build } from "./generate-deploys.ts";
import { canRun, findLostField, getExpiry, type ModelRow, type Order } from "./model.ts";

/** The range in which a row expires, given all that the members have declared since its write. */
interface ExpiryBounds {
  /** The earliest expiry since the last time at which a handler has read the clock. */
  earliest: number;
  latest: number;
  mayHaveExpired: boolean;
}

/** Compares the replicated rows with the model after each entry. */
export class DeployChecker {
  readonly #declarations: Declarations;
  readonly #indexes = new IndexChecker();
  /** By the number of the write. */
  readonly #bounds = new Map<number, ExpiryBounds>();
  /** The IDs of the dead letters after the previous entry. */
  #deadLetters = new Set<string>();
  #now = 0;

  constructor(codes: readonly Code[]) {
    this.#declarations = new Declarations(codes);
  }

  /** @throws {OracleViolation} `update`, `field`, `expiry`, `index`, `unique` or `job`. */
  check(rows: EngineReader, startedOperations: number): void {
    for (const [oracle, message] of readRows<string>(rows, "violations"))
      throw new OracleViolation(String(oracle), message);
    const { surely, possibly, isServed } = this.#declarations.update(rows, startedOperations);
    const toBuilds = (codes: Code[]): Build[] => codes.map(({ build }) => build);
    this.#checkRows(rows, toBuilds(surely), toBuilds(possibly));
    this.#indexes.check(rows, (index) => isDeclared(index, surely));
    checkIndexes(rows, "items");
    if (isServed) checkDeclared(rows, possibly);
    this.#checkDeadLetters(rows, toBuilds(surely));
  }

  /**
   * @param surely - The builds whose TTLs must count.
   * @param possibly - The builds whose TTLs may count.
   */
  #checkRows(rows: EngineReader, surely: Build[], possibly: Build[]): void {
    const now = readRows<number>(rows, "counters").get("now") ?? 0;
    const stored = { items: readRows(rows, "items"), notes: readRows(rows, "notes") };
    const expired = [...readRows<ModelRow>(rows, "expired").values()];
    for (const row of [...readRows<ModelRow>(rows, "model").values(), ...expired]) {
      // While no member declares a table, its default TTL does not apply.
      const mayBeKept = !row.isExplicit && !surely.some(({ tables }) => row.table in tables);
      const latest = mayBeKept ? Infinity : getExpiry(row, possibly);
      const bounds = this.#updateBounds(row, now, getExpiry(row, surely, true), latest);
      const subject = `row ${row.key} of ${row.table}, from write ${row.write},`;
      const value = stored[row.table].get(row.key);
      const isGone = expired.includes(row) || (value === undefined && bounds.earliest === Infinity);
      if (isGone && !bounds.mayHaveExpired)
        throw new OracleViolation("expiry", `${subject} is gone after ${now - row.writtenAt} ms`);
      if (isGone || value === undefined) continue;
      // The last write has looked for expired rows only in the tables that its code has.
      const wasRead = now > this.#now && possibly.every(({ tables }) => row.table in tables);
      if (wasRead && now > bounds.latest)
        throw new OracleViolation("expiry", `${subject} is ${now - bounds.latest} ms overdue`);
      const lost = findLostField(row.value, value);
      if (lost !== null) throw new OracleViolation("field", `${subject} has lost ${lost}`);
      if (now > row.writtenAt + row.ttlMs && wasRead) sometimes("row outlived its writer's TTL");
    }
    this.#now = now;
  }

  #updateBounds(row: ModelRow, now: number, earliest: number, latest: number): ExpiryBounds {
    const bounds = this.#bounds.get(row.write) ?? { earliest, latest, mayHaveExpired: false };
    this.#bounds.set(row.write, bounds);
    bounds.latest = Math.max(bounds.latest, latest);
    bounds.earliest = Math.min(bounds.earliest, earliest);
    bounds.mayHaveExpired ||= now >= bounds.earliest;
    if (now > this.#now) bounds.earliest = earliest;
    return bounds;
  }

  /**
   * Every handler succeeds in the end, so only an order that no member can run becomes a dead
   * letter.
   */
  #checkDeadLetters(rows: EngineReader, builds: Build[]): void {
    const failed = readJobs(rows).filter(({ state }) => state === "failed");
    for (const { id, key, name, error } of failed) {
      if (this.#deadLetters.has(id)) continue;
      sometimes("dead letter after a deploy");
      const orders = [...readRows<Order>(rows, "orders").values()];
      const order = orders.find((one) => one.id === id || one.id === key) as Order;
      const able = builds.find((build) => canRun(build, order));
      if (able === undefined) continue;
      const problem = `${name} ${order.input.number} is a dead letter, but build ${able.number} can run it`;
      throw new OracleViolation("job", `${problem}: ${error?.message}`);
    }
    this.#deadLetters = new Set(failed.map(({ id }) => id));
  }
}

function checkDeclared(rows: EngineReader, declared: readonly Code[]): void {
  // Before a migration starts, the leader builds the indexes of its `from`.
  const withOld = declared.flatMap((code) => [
    code,
    ...Object.values(code.migrations).map(({ from }) => ({ ...code, tables: from })),
  ]);
  const extra = readIndexes(rows).find((index) => !isDeclared(index, withOld));
  if (extra !== undefined)
    throw new OracleViolation("index", `${describeIndex(extra)} exists, but no member declares it`);
}

/**
 * Describes an order that has neither run nor become a dead letter, or returns null.
 * @param returned - The orders whose handler has returned without a command.
 */
export function findPendingOrder(rows: EngineReader, returned: ReadonlySet<number>): string | null {
  const [jobs, completions] = [readJobs(rows), readRows(rows, "completions")];
  for (const { kind, name, id, input } of readRows<Order>(rows, "orders").values()) {
    const state = jobs.find((job) => job.id === id || job.key === id)?.state;
    if (state === "failed" || completions.has(input.number)) continue;
    if (state === "completed" && returned.has(input.number)) continue;
    return `the ${kind === "jobs" ? `${state} job` : "timer"} ${name} ${input.number}`;
  }
  return null;
}
