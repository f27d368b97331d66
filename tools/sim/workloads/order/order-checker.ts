import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";

/**
 * Checks a journal against its callers. A word is `CALLER/NUMBER`, where each caller counts its
 * calls, or an idempotency key, which any caller may send.
 */
export class OrderChecker {
  /** Whether each word with a known outcome must be in the journal. */
  readonly #outcomes = new Map<string, boolean>();
  /** The number that each word's retry with `again` has got among its caller's calls. */
  readonly #retries = new Map<string, number>();
  readonly #results = new Map<string, number>();

  recordRetry(word: string, number: number): void {
    this.#retries.set(word, number);
  }

  recordFailure(word: string): void {
    this.#outcomes.set(word, false);
  }

  /** @throws {OracleViolation} if another call with the word has received another result. */
  recordResult(word: string, result: number): void {
    const first = this.#results.get(word) ?? result;
    if (first !== result)
      throw new OracleViolation("exactly once", `${word} returned ${first}, and then ${result}`);
    this.#results.set(word, result);
    this.#outcomes.set(word, true);
  }

  /** @throws {OracleViolation} if a word is there twice, or after a later one of its caller. */
  checkOrder(words: readonly string[]): void {
    const seen = new Set<string>();
    const lastNumbers = new Map<string, number>();
    for (const word of words) {
      if (seen.has(word)) throw new OracleViolation("exactly once", `${word} was applied twice`);
      seen.add(word);
      const [caller = "", digits] = word.split("/");
      if (digits === undefined) continue;
      const last = lastNumbers.get(caller) ?? 0;
      // A retried word takes effect in the place of either of its two calls.
      const number = Number(digits) > last ? Number(digits) : (this.#retries.get(word) ?? 0);
      if (number <= last)
        throw new OracleViolation("call order", `${word} was applied after ${caller}/${last}`);
      lastNumbers.set(caller, number);
    }
  }

  /** @throws {OracleViolation} if the final journal contradicts an outcome. */
  checkOutcomes(words: readonly string[]): void {
    const applied = new Set(words);
    for (const [word, isApplied] of this.#outcomes) {
      if (isApplied && !applied.has(word))
        throw new OracleViolation("acknowledged write", `${word} was not applied`);
      if (!isApplied && applied.has(word))
        throw new OracleViolation("failed write", `${word} failed, but was applied`);
    }
  }
}
