/** A failed test case. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

/** Receives the results of a suite. */
export interface Report {
  /** Records a passed case. */
  passed(): void;
  /** Records a failed case. */
  failed(name: string, message: string): void;
  /** Records information that is not a result, such as skipped cases. */
  note(text: string): void;
}

/** The results of a suite. */
export interface Summary {
  readonly passed: number;
  readonly failed: number;
  readonly failures: readonly Failure[];
  readonly notes: readonly string[];
}

/** Counts results, and prints failures and notes immediately. */
export class CountingReport implements Report {
  readonly #print: (text: string) => void;
  readonly #failures: Failure[] = [];
  readonly #notes: string[] = [];
  #passed = 0;

  constructor(print: (text: string) => void) {
    this.#print = print;
  }

  passed(): void {
    this.#passed++;
  }

  failed(name: string, message: string): void {
    this.#failures.push({ name, message });
    this.#print(`FAILED ${name}\n${message.replace(/^/gm, "    ")}`);
  }

  note(text: string): void {
    this.#notes.push(text);
    this.#print(text);
  }

  summary(): Summary {
    return {
      passed: this.#passed,
      failed: this.#failures.length,
      failures: this.#failures,
      notes: this.#notes,
    };
  }
}
