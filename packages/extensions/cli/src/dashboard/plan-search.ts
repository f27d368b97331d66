import type { RowQuery } from "@octopii/dashboard";
import type { RowSelection } from "@octopii/store/admin";
import {
  endOfText,
  getExtremes,
  type Meaning,
  parseKeyStart,
  parseTerm,
  parseTuple,
} from "./parse-term.ts";

/** The prefix and the bounds of one range of a table or an index. */
type Scan = Pick<RowSelection, "prefix" | "gte" | "lte" | "allowMixedTypes">;

/** The ranges that hold a search's rows. They do not overlap, and are in ascending order. */
export interface Search {
  readonly scans: readonly Scan[];
  /** Tells the user which values the ranges cover. */
  readonly note?: string;
}

type Operator = RowQuery["operator"];

/** Each scan is a request to a node, which the page repeats while it is open. */
const maxScans = 64;

/**
 * Converts search terms to a range for each combination of their meanings.
 * @throws {Error} if there are more than 64 combinations.
 */
export function planSearch({ index, terms, operator }: RowQuery): Search {
  if (terms.length === 0) return { scans: [{}] };
  return index === undefined
    ? planKeySearch(terms[0] as string, operator)
    : planIndexSearch(terms, operator);
}

/**
 * A text's quotes may be JSON, or belong to the stored text, as in an ETag. This lists both texts,
 * unless their ranges would overlap.
 */
function listMeanings(term: string, operator: Operator, parsed = parseTerm(term)): Meaning[] {
  const [{ first: text, last }] = parsed as [Meaning];
  if (typeof text !== "string" || text === term || last !== undefined) return parsed;
  if (operator === "prefix" ? term.startsWith(text) : operator !== "equal") return parsed;
  const isTermFirst = Buffer.compare(Buffer.from(term), Buffer.from(text)) < 0;
  return parsed.toSpliced(isTermFirst ? 0 : 1, 0, { type: "text", first: term });
}

function planIndexSearch(terms: readonly string[], operator: Operator): Search {
  // An index is sorted by its first field first, so only the last term can be a range.
  const leading = terms.slice(0, -1).map((term) => listMeanings(term, "equal"));
  const last = listMeanings(terms.at(-1) as string, operator).filter(
    ({ type }) => type !== "missing" || operator === "equal",
  );
  const count = leading.reduce((product, { length }) => product * length, last.length);
  if (count > maxScans)
    throw new Error(
      `These terms can mean ${count} combinations of values, but a search covers at most ${maxScans}. Write a date as {"$date": "2030-01-31"}, or clear the later fields.`,
    );
  const heads = leading.reduce<unknown[][]>(
    (shorter, meanings) => shorter.flatMap((head) => meanings.map(({ first }) => [...head, first])),
    [[]],
  );
  const scans = heads.flatMap((head) => last.map((one) => scanAfter(head, one, operator)));
  const fields = leading.map((meanings) => describe(meanings.map(toFirstValue), "equal"));
  const hasLeadingDay = leading.flat().some((one) => one.last !== undefined);
  const advice = hasLeadingDay
    ? " Only exactly the start of a day matches. To search the whole day, clear the later fields."
    : "";
  const values = [...fields, describe(last, operator)].join("; then for ");
  return { scans, note: `Searched for ${values}.${advice}` };
}

const toFirstValue = ({ type, first }: Meaning): Meaning => ({ type, first });

function planKeySearch(term: string, operator: Operator): Search {
  const isRange = operator === "gte" || operator === "lte";
  const tuple = parseTuple(term);
  if (tuple !== undefined && isRange) {
    const note = `Searched for tuples ${operator === "gte" ? "from" : "up to"} ${JSON.stringify(tuple)}.`;
    return { scans: [{ prefix: [], [operator]: tuple, allowMixedTypes: true }], note };
  }
  const start =
    operator === "prefix" ? parseKeyStart(term) : tuple && { key: tuple, isOpen: false };
  if (start !== undefined && Array.isArray(start.key))
    return planTupleSearch(term, start.key, start.isOpen, operator);
  const meanings = listMeanings(term, operator, start && [{ type: "text", first: start.key }]);
  const parts = meanings.filter(({ type }) => type === "number" || type === "text");
  if (parts.length === 0) throw new Error("A key is a text, a number, or an array of those.");
  const scans = [
    ...parts.map((part) => scanKeys(part, operator)),
    ...parts.map((part) => scanAfter([], part, operator)),
  ];
  const hasNumber = operator === "prefix" && parts.some(({ type }) => type === "number");
  const note = `Searched keys and the first parts of tuples for ${describe(parts, operator)}.`;
  return { scans, note: hasNumber ? note + wholeNumberAdvice : note };
}

const wholeNumberAdvice = " A number matches only as a whole, so 10 does not find 100.";

/** @param isOpen - Whether the tuple's last part is only the start of a text. */
function planTupleSearch(
  term: string,
  tuple: readonly unknown[],
  isOpen: boolean,
  operator: Operator,
): Search {
  // A key that is a text can look like a tuple too.
  const text: Meaning = { type: "text", first: term };
  const part: Meaning = { type: "text", first: tuple.at(-1) };
  const scan = isOpen ? scanAfter(tuple.slice(0, -1), part, "prefix") : { prefix: tuple };
  const shown = isOpen ? `${JSON.stringify(tuple).slice(0, -2)}…` : JSON.stringify(tuple);
  const note = `Searched for tuples that start with ${shown}, and for keys that have the term as text.`;
  const hasNumber = operator === "prefix" && typeof part.first === "number";
  return {
    scans: [scanKeys(text, operator), scan],
    note: hasNumber ? note + wholeNumberAdvice : note,
  };
}

/** Returns the ends of the values that match, or undefined if only `first` does. */
function toEnds(
  { type, first, last }: Meaning,
  operator: Operator,
): [unknown, unknown] | undefined {
  // Types sort one after another, so an open end would include the values of other types.
  if (operator === "gte") return [first, getExtremes(type)[1]];
  if (operator === "lte") return [getExtremes(type)[0], last ?? first];
  if (operator === "prefix" && typeof first === "string") return [first, first + endOfText];
  return last === undefined ? undefined : [first, last];
}

/** Selects the keys that are no tuples. */
function scanKeys(meaning: Meaning, operator: Operator): Scan {
  if (operator === "prefix" && meaning.type === "text") return { prefix: meaning.first };
  const ends = toEnds(meaning, operator);
  if (ends === undefined) return { gte: meaning.first, lte: meaning.first };
  return { gte: ends[0], lte: ends[1], allowMixedTypes: true };
}

/** Selects the tuples or index entries that start with `head`, by the value that follows it. */
function scanAfter(head: readonly unknown[], meaning: Meaning, operator: Operator): Scan {
  const ends = toEnds(meaning, operator);
  if (ends === undefined) return { prefix: [...head, meaning.first] };
  return { prefix: head, gte: [...head, ends[0]], lte: [...head, ends[1]], allowMixedTypes: true };
}

function describe(meanings: readonly Meaning[], operator: Operator): string {
  // A Date stands for the Instant and the PlainDate that are searched with it.
  const hasDate = meanings.some(({ type }) => type === "Date");
  const shown = meanings.filter(({ type }) => !hasDate || !["Instant", "PlainDate"].includes(type));
  const comparison = { gte: "at least ", lte: "at most ", equal: "", prefix: "" }[operator];
  return shown.map((one) => comparison + describeMeaning(one, operator)).join(" or ");
}

function describeMeaning({ type, first, last }: Meaning, operator: Operator): string {
  if (type === "missing") return "no value";
  if (type === "number") return `the number ${first as number}`;
  if (type === "text") {
    const isStart = operator === "prefix" || (last !== undefined && operator !== "gte");
    return `${isStart ? "a text that starts with" : "the text"} ${JSON.stringify(first)}`;
  }
  if (!(first instanceof Date)) return String(first);
  const time = first.toISOString();
  return last === undefined
    ? `the time ${time}`
    : `the date ${time.slice(0, 10)} (that whole day in UTC)`;
}
