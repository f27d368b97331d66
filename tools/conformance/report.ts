/** A failed test case. */
export interface Failure {
  readonly name: string;
  readonly message: string;
}

/** The results of a suite. */
export interface Summary {
  readonly passed: number;
  readonly failed: number;
  readonly failures: readonly Failure[];
  readonly notes: readonly string[];
}

/** Counts results, and prints failures and notes immediately. */
export class Report {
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

  /** Records information that is not a result, such as skipped cases. */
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
