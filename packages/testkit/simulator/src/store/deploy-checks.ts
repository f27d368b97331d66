import type { EngineReader, StoreDefinition } from "@octopii/store";
import { OracleViolation } from "../oracles/violation.ts";
import { isSameIndex, readIndexes, readJobs, type StoredIndex } from "./stored-rows.ts";

/** Whether any of the definitions declares the index. */
export const isDeclared = (index: StoredIndex, definitions: readonly StoreDefinition[]): boolean =>
  definitions.some(({ tables }) =>
    tables[index.table]?.indexes.some((one) => isSameIndex(one, index)),
  );

/** Names an index in a message. */
export const describeIndex = ({ table, name }: Pick<StoredIndex, "table" | "name">): string =>
  `the index ${name} of table ${table}`;

/** Checks that an index that has been built stays ready for as long as it is declared. */
export class IndexChecker {
  #ready: StoredIndex[] = [];

  /**
   * Call it after each entry.
   * @param mustStay - Whether some member has declared the index before and after the entry.
   */
  check(rows: EngineReader, mustStay: (index: StoredIndex) => boolean): void {
    const ready = readIndexes(rows).filter(({ state }) => state === "ready");
    for (const index of this.#ready)
      if (mustStay(index) && !ready.some(({ id }) => id === index.id))
        throw new OracleViolation("index", `${describeIndex(index)} is declared, but was dropped`);
    this.#ready = ready;
  }
}

/**
 * Describes the work that a finished deploy has left: an index to build or to drop, or a job that
 * is due. Returns null if there is none.
 * @param running - The code of all members whose version is that of the data.
 */
export function findDeployWork(rows: EngineReader, running: StoreDefinition): string | null {
  const stored = readIndexes(rows);
  const extra = stored.find((index) => !isDeclared(index, [running]));
  if (extra !== undefined) return `the removal of ${describeIndex(extra)}`;
  for (const [table, { indexes }] of Object.entries(running.tables))
    for (const index of indexes) {
      const found = stored.find((one) => one.table === table && isSameIndex(one, index));
      if (found === undefined || found.state === "building")
        return `the build of ${describeIndex({ ...index, table })}`;
    }
  const job = readJobs(rows).find(({ state }) => state === "waiting" || state === "active");
  return job === undefined ? null : `the ${job.state} job of type ${job.name}`;
}
