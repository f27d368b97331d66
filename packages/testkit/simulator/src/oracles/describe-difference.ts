const maxLines = 20;
const maxLineLength = 200;

/**
 * Lists the lines that only `expected` has, marked `-`, and those that only `actual` has, marked
 * `+`. Each starts with a line break, so the result can be appended to a message.
 */
export function describeDifference(expected: string, actual: string): string {
  const [left, right] = [new Set(expected.split("\n")), new Set(actual.split("\n"))];
  // System rows start with `$`, and are listed last because they rarely explain a failure.
  // The rank omits a row's value, so the stable sort keeps its `-` line before its `+` line.
  const rank = (line: string): string =>
    `${line.startsWith("$") ? 1 : 0}${line.replace(/\] = .*/, "]")}`;
  const lines = [...new Set([...left, ...right])]
    .filter((line) => line !== "" && left.has(line) !== right.has(line))
    .sort((a, b) => Number(rank(a) > rank(b)) - Number(rank(a) < rank(b)))
    .map((line) => `\n  ${left.has(line) ? "-" : "+"} ${line.slice(0, maxLineLength)}`);
  const more = lines.length > maxLines ? `\n  and ${lines.length - maxLines} more` : "";
  return lines.slice(0, maxLines).join("") + more;
}
