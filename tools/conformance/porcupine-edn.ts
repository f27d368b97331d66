/**
 * Parses the subset of EDN that recorded histories use: maps, vectors, strings, numbers, keywords,
 * nil and booleans.
 */

/** A keyword such as `:invoke`, as distinct from a string. */
export interface Keyword {
  readonly keyword: string;
}

export type Edn =
  null | boolean | number | string | Keyword | readonly Edn[] | ReadonlyMap<string, Edn>;

const tokenPattern = /[\s,]*([[\]{}]|"(?:[^"\\]|\\.)*"|[^\s,[\]{}"]+)/y;
const maxDepth = 16;

/**
 * Parses all values in `text`, in order. @throws {SyntaxError} with a message that continues "Line
 * N".
 */
export function parseEdn(text: string): Edn[] {
  const tokens = tokenize(text);
  const values: Edn[] = [];
  let position = 0;
  const take = (): string => {
    const token = tokens[position];
    if (token === undefined) throw new SyntaxError(`ends unexpectedly: ${text}`);
    position += 1;
    return token;
  };
  const listUntil = (close: string, depth: number): Edn[] => {
    const items: Edn[] = [];
    while (tokens[position] !== close) items.push(value(depth));
    position += 1;
    return items;
  };
  const value = (depth: number): Edn => {
    if (depth > maxDepth) throw new SyntaxError(`is nested more than ${maxDepth} levels deep`);
    const token = take();
    if (token === "[") return listUntil("]", depth + 1);
    if (token === "{") return toMap(listUntil("}", depth + 1));
    return atom(token);
  };
  while (position < tokens.length) values.push(value(0));
  return values;
}

export function isKeyword(value: Edn | undefined): value is Keyword {
  return typeof value === "object" && value !== null && "keyword" in value;
}

function tokenize(text: string): string[] {
  const tokens: string[] = [];
  const body = text.trimEnd();
  tokenPattern.lastIndex = 0;
  while (tokenPattern.lastIndex < body.length) {
    const from = tokenPattern.lastIndex;
    const match = tokenPattern.exec(body);
    if (match?.[1] === undefined)
      throw new SyntaxError(`has an invalid token at column ${from + 1}: ${text}`);
    tokens.push(match[1]);
  }
  return tokens;
}

function toMap(items: readonly Edn[]): ReadonlyMap<string, Edn> {
  const map = new Map<string, Edn>();
  for (let position = 0; position < items.length; position += 2) {
    const key = items[position];
    const value = items[position + 1];
    if (!isKeyword(key) || value === undefined)
      throw new SyntaxError("contains a map with a non-keyword key or a missing value");
    map.set(key.keyword, value);
  }
  return map;
}

function atom(token: string): Edn {
  if (token.startsWith('"')) return JSON.parse(token) as string;
  if (token.startsWith(":") && token.length > 1) return { keyword: token.slice(1) };
  if (token === "nil") return null;
  if (token === "true" || token === "false") return token === "true";
  if (/^-?\d+(\.\d+)?$/.test(token)) return Number(token);
  throw new SyntaxError(`contains the invalid value ${token}`);
}
