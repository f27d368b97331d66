import type { SchemaFinding } from "../../../definition/schema-check.ts";

const maxExamples = 3;
const maxTextChars = 500;

/** Counts the rows, jobs or timers that share a finding, and describes the first few. */
export class Tally {
  count = 0;
  readonly examples: string[] = [];

  add(describe: () => string): void {
    if (this.count++ < maxExamples) this.examples.push(describe().slice(0, maxTextChars));
  }
}

export const createNote = (name: string, message: string, tally?: Tally): SchemaFinding => ({
  name,
  isHarmful: false,
  message: message.slice(0, maxTextChars),
  ...tally,
});

export const createHarm: typeof createNote = (...parts) => ({
  ...createNote(...parts),
  isHarmful: true,
});

export const formatCount = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;
