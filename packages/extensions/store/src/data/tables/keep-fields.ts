import { inspect, isDeepStrictEqual } from "node:util";
import { hasFields } from "../../definition/validate.js";

/** How a row relates to an earlier value: it is a schema's output for it, or a handler's update. */
type Relation = "output" | "update";

/** The fields that identify an item of an array: all those of the first pattern that has any. */
const idPatterns = [/^_?id$/i, /^(uuid|key|sku|code|slug)$/i, /(Id|ID|_id)$|^(name|email|title)$/];

/** Adds to `row` the fields that `whole` has and `known` lacks, wherever their object remains. */
export function keepFields(whole: unknown, known: unknown, row: unknown, relation: Relation): void {
  if (whole instanceof Map && known instanceof Map && row instanceof Map)
    for (const [key, item] of whole) keepFields(item, known.get(key), row.get(key), relation);
  else if (isList(whole) && isList(known) && isList(row)) {
    const [wholeItems, knownItems, rowItems] = [[...whole], [...known], [...row]];
    if (!knownItems.some((item) => typeof item === "object")) return;
    for (const [from, to] of matchItems(wholeItems, knownItems, rowItems, relation))
      keepFields(wholeItems[from], knownItems[from], rowItems[to], relation);
  } else if (isObject(whole) && isObject(known) && isObject(row))
    for (const [key, field] of Object.entries(whole)) {
      if (Object.hasOwn(known, key)) keepFields(field, known[key], row[key], relation);
      else if (!Object.hasOwn(row, key)) row[key] = field;
    }
}

/**
 * Maps the index of each item to that of the item that it has become: an equal one, or the only one
 * with its ID. Other items of an update count as new, because a guess could move their fields.
 */
function matchItems(
  whole: unknown[],
  known: unknown[],
  after: unknown[],
  relation: Relation,
): Map<number, number> {
  const pairs = new Map<number, number>();
  const taken = new Set<number>();
  const pair = (from: number, to: number | undefined): void => {
    if (to === undefined || pairs.has(from) || taken.has(to)) return;
    pairs.set(from, to);
    taken.add(to);
  };
  const byValue = groupIndexes(after, describe);
  for (const items of [whole, known])
    for (const [from, item] of items.entries())
      if (!pairs.has(from)) pair(from, byValue.get(describe(item))?.shift());
  const byId = groupIndexes(after, describeId);
  for (const [id, [from, ...others]] of groupIndexes(known, describeId))
    if (id !== "" && others.length === 0 && byId.get(id)?.length === 1)
      pair(from as number, byId.get(id)?.[0]);
  if (relation === "output" && known.length === after.length)
    for (const [at, item] of known.entries()) if (isTransformed(item, after, at)) pair(at, at);
  return pairs;
}

/** Whether a schema has left an item at its index, as far as its unchanged fields show. */
function isTransformed(item: unknown, output: unknown[], index: number): boolean {
  if (output.length === 1 || !isObject(item)) return true;
  const fields = Object.entries(item);
  const countSame = (other: unknown): number =>
    fields.filter(([name, field]) => isDeepStrictEqual(field, Object(other)[name])).length;
  const same = countSame(output[index]);
  // Comparing the neighbors detects most reorderings, and keeps the work linear.
  return [index - 1, index + 1].every((at) => countSame(output[at]) <= same);
}

/** Returns a text that is the same for equal values, whatever the order of their fields. */
function describe(value: unknown): string {
  if (!hasFields(value))
    return inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null });
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names.sort().map((name) => `${JSON.stringify(name)}:${describe(value[name])}`)}}`;
}

/** Describes the fields that identify an item, or returns "" if it has none. */
function describeId(item: unknown): string {
  if (!isObject(item)) return "";
  const names = Object.keys(item).filter((name) => item[name] !== undefined);
  const ids = idPatterns.map((pattern) => names.filter((name) => pattern.test(name)));
  const [found = []] = ids.filter(({ length }) => length > 0);
  return found
    .sort()
    .map((name) => `${name}:${describe(item[name])}`)
    .join();
}

function groupIndexes(items: unknown[], getKey: (item: unknown) => string): Map<string, number[]> {
  const groups = new Map<string, number[]>();
  for (const [index, key] of items.map(getKey).entries()) {
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)?.push(index);
  }
  return groups;
}

const isList = (value: unknown): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Set;

const isObject = (value: unknown): value is Record<string, unknown> =>
  hasFields(value) && !Array.isArray(value);
