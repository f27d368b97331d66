/**
 * Parses the text format of cockroachdb/datadriven: `#` comments, a directive
 * `command key key=value key=(a, b)`, input lines, a `----` line, and the expected output up to an
 * empty line.
 */

/** One argument of a directive; `key` alone has no values, `key=(a, b)` several. */
export interface Argument {
  readonly key: string;
  readonly values: readonly string[];
}

/** A directive with its input and expected output. */
export interface Directive {
  /** The 1-based line number of the command. */
  readonly line: number;
  readonly command: string;
  readonly args: readonly Argument[];
  readonly input: readonly string[];
  /** The 1-based line number of the expected output. */
  readonly outputLine: number;
  /** The expected output, without a trailing newline. */
  readonly expected: string;
}

const separator = "----";

/** Parses a whole file. @throws on a syntax error, with the line number. */
export function parseDirectives(text: string): Directive[] {
  const lines = text.split(/\r?\n/);
  const directives: Directive[] = [];
  let position = 0;
  while (position < lines.length) {
    const head = (lines[position] ?? "").trim();
    if (head === "" || head.startsWith("#")) {
      position++;
      continue;
    }
    const separatorIndex = lines.indexOf(separator, position + 1);
    if (separatorIndex === -1)
      throw new Error(`line ${position + 1}: no ${separator} follows this directive`);
    if (lines[separatorIndex + 1] === separator)
      throw new Error(`line ${separatorIndex + 2}: output with empty lines is not supported`);
    let end = separatorIndex + 1;
    while (end < lines.length && lines[end]?.trim() !== "") end++;
    const input = lines.slice(position + 1, separatorIndex);
    const expected = lines.slice(separatorIndex + 1, end).join("\n");
    directives.push({
      line: position + 1,
      ...parseHead(head, position + 1),
      input,
      outputLine: separatorIndex + 2,
      expected,
    });
    position = end;
  }
  return directives;
}

function parseHead(head: string, line: number): Pick<Directive, "command" | "args"> {
  const words = head.match(/[^\s=(),]+(?:=(?:\([^)]*\)|[^\s()]*))?/g) ?? [];
  // Reject any text that the pattern skipped, so that an invalid argument is not silently ignored.
  if (words.join("") !== head.replace(/\s+(?![^(]*\))/g, ""))
    throw new Error(`line ${line}: cannot parse ${JSON.stringify(head)}`);
  const [command, ...rest] = words;
  if (command === undefined || command.includes("="))
    throw new Error(`line ${line}: a directive must begin with a command`);
  return { command, args: rest.map(parseArgument) };
}

function parseArgument(word: string): Argument {
  const equals = word.indexOf("=");
  if (equals === -1) return { key: word, values: [] };
  const value = word.slice(equals + 1);
  const inner = value.startsWith("(") ? value.slice(1, -1) : value;
  const values = inner.split(",").map((item) => item.trim());
  return {
    key: word.slice(0, equals),
    values: values.length === 1 && values[0] === "" ? [] : values,
  };
}
