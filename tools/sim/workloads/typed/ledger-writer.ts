import { isCoreError, type Replicated } from "../../../../packages/core/src/index.ts";
import { canRetry } from "../../../../packages/testkit/simulator/src/cluster/session-client.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import { type Build, defineLedger, type Ledger } from "./define-ledger.ts";
import type { HarmfulWrites } from "./harmful-writes.ts";

/** Short enough that a deadline often passes while its command is in flight. */
const maxShortTimeoutMs = 40;

/** Runs between an unknown outcome and its retry. */
export type BeforeRetry = () => Promise<unknown>;

/** Sends writes with the default call, and compares their outcomes with the final state. */
export class LedgerWriter {
  /** The result of each acknowledged write. */
  readonly receipts = new Map<number, string>();
  /** The writes that were reported as applied, but without a result. */
  readonly #dropped = new Set<number>();
  readonly #extraItems: number;
  readonly #harmful: HarmfulWrites;

  constructor(extraItems: number, harmful: HarmfulWrites) {
    this.#harmful = harmful;
    this.#extraItems = extraItems;
  }

  /** Every fifth write, and any with `beforeRetry`, has a short deadline and one retry. */
  async write(cluster: Replicated, caller: Build, number: number, beforeRetry?: BeforeRetry) {
    const { write } = defineLedger(caller).client(cluster);
    const input = { caller, number, extraItems: this.#extraItems };
    const retry = async (error: unknown): Promise<string> => {
      if (!canRetry(error)) throw error;
      await beforeRetry?.();
      const receipt = await write(input, { again: error });
      sometimes("typed: unknown outcome resolved");
      return receipt;
    };
    const isShort = number % 5 === 0 || beforeRetry !== undefined;
    const timeoutMs = 1 + (number % maxShortTimeoutMs);
    try {
      const call = isShort ? write(input, { timeoutMs }).catch(retry) : write(input);
      this.receipts.set(number, await this.#harmful.checker.watch(number, call));
    } catch (error) {
      if (isCoreError(error) && error.details.limit === "result") this.#dropped.add(number);
      throw error;
    }
  }

  /** @throws {OracleViolation} if the state contradicts an outcome. */
  check({ receipts }: Ledger): void {
    for (const [number, receipt] of this.receipts)
      if (receipts.get(number) !== receipt)
        throw new OracleViolation(
          "acknowledged write",
          `write ${number} has lost its receipt ${receipt}`,
        );
    for (const number of this.#dropped)
      if (!receipts.has(number))
        throw new OracleViolation("acknowledged write", `write ${number} was not applied`);
    this.#harmful.checker.checkApplied([...receipts.keys()]);
  }
}
