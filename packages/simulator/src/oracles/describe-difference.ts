const maxLines = 20;
const maxLineLength = 200;

/**
 * Lists the lines that only `expected` has, marked `-`, and those that only `actual` has, marked
 * `+`. Each starts with a line break, so the result can be appended to a message.
 */
export function describeDifference(expected: string, actual: string): string {
  const [left, right] = [new Set(expected.split("\n")), new Set(actual.split("\n"))];
  // System rows start with `$`, and are listed last because they rarely explain a failure.
  const rank = (line: string): string => (line.startsWith("$") ? `1${line}` : `0${line}`);
  const lines = [...new Set([...left, ...right])]
    .filter((line) => line !== "" && left.has(line) !== right.has(line))
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
    .map((line) => `\n  ${left.has(line) ? "-" : "+"} ${line.slice(0, maxLineLength)}`);
  const more = lines.length > maxLines ? `\n  and ${lines.length - maxLines} more` : "";
  return lines.slice(0, maxLines).join("") + more;
}
