/** A replacement in a source file. */
export interface Patch {
  /** Must match exactly once. Whitespace, comments and trailing commas are ignored. */
  readonly find: string;
  readonly replace: string;
}

interface Token {
  readonly text: string;
  readonly start: number;
}

/** String literals are matched too, so that `//` inside a string does not start a comment. */
const stringOrComment = /(["'])(?:\\.|(?!\1).)*\1|`(?:\\.|[^`\\])*`|\/\/.*|\/\*[\s\S]*?\*\//g;

/**
 * Splits code into words and punctuation. TypeScript's scanner is not used, because `find` can be
 * any fragment of a file.
 */
function tokenize(code: string): Token[] {
  const withoutComments = code.replace(stringOrComment, (match) =>
    match.startsWith("/") ? " ".repeat(match.length) : match,
  );
  return [...withoutComments.matchAll(/[\w$]+|\S/g)]
    .map((match) => ({ text: match[0], start: match.index }))
    .filter(({ text }, at, all) => text !== "," || !/^[)\]}]$/.test(all[at + 1]?.text ?? ""));
}

/**
 * Returns `source` with the patch applied.
 * @throws if `find` does not match exactly once.
 */
export function applyPatch(source: string, { find, replace }: Patch): string {
  const wanted = tokenize(find);
  const tokens = tokenize(source);
  const matches = tokens.flatMap((first, at) => {
    const last = tokens[at + wanted.length - 1];
    return last !== undefined && wanted.every(({ text }, i) => tokens[at + i]?.text === text)
      ? [{ start: first.start, end: last.start + last.text.length }]
      : [];
  });
  const [match] = matches;
  if (match === undefined || matches.length > 1)
    throw new Error(
      `${JSON.stringify(find)} must match exactly once, but has ${matches.length} matches`,
    );
  return source.slice(0, match.start) + replace + source.slice(match.end);
}
