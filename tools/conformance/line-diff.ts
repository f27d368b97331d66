import { diffArrays } from "diff";

/** The number of unchanged lines shown around a difference. */
const contextLines = 3;

/** Formats the difference between two texts: `-` marks a missing line and `+` an unexpected one. */
export function lineDiff(expected: string, actual: string): string {
  const changes = diffArrays(expected.split("\n"), actual.split("\n"));
  return changes
    .flatMap(({ added, removed, value }, index) => {
      const lines = value.map((line) => `${added ? "+" : removed ? "-" : " "} ${line}`);
      if (added || removed) return lines;
      const head = index === 0 ? 0 : contextLines;
      const tail = index === changes.length - 1 ? 0 : contextLines;
      const hidden = lines.length - head - tail;
      return hidden > 0
        ? lines.toSpliced(head, hidden, `  … ${hidden} lines as expected …`)
        : lines;
    })
    .join("\n");
}
