/** The log levels. `NONE` suppresses all output except a directive's error. */
export const levels = ["DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE"] as const;

export type Level = (typeof levels)[number];

/** A log line of a replica. */
export interface LogLine {
  readonly level: Exclude<Level, "NONE">;
  readonly text: string;
}

/** Collects the output of a directive. */
export class Printer {
  #text = "";
  #level: Level = "DEBUG";

  get level(): Level {
    return this.#level;
  }

  get isQuiet(): boolean {
    return this.#level === "NONE";
  }

  /** @param name - case-insensitive. */
  setLevel(name: string): void {
    const level = levels.find((one) => one === name.toUpperCase());
    if (level === undefined) throw new Error(`log levels must be either of [${levels.join(" ")}]`);
    this.#level = level;
  }

  write(text: string): void {
    if (!this.isQuiet) this.#text += text;
  }

  line(text: string): void {
    this.write(`${text}\n`);
  }

  log({ level, text }: LogLine): void {
    if (levels.indexOf(this.#level) <= levels.indexOf(level)) this.line(`${level} ${text}`);
  }

  /** Indents the output of `run` by two spaces. */
  indented(run: () => void): void {
    const before = this.#text;
    this.#text = "";
    try {
      run();
    } finally {
      const lines = this.#text.replace(/\n$/, "").split("\n");
      const isEmpty = this.#text === "";
      this.#text = isEmpty ? before : `${before}${lines.map((line) => `  ${line}\n`).join("")}`;
    }
  }

  /** Returns and clears the collected output. */
  take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}
