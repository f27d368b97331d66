import { isDeepStrictEqual } from "node:util";
import { hasFields } from "../../definition/validate.js";
import { encodeValue } from "../encoding/values.js";

/** How a row relates to an earlier value: it is a schema's output for it, or a handler's update. */
type Relation = "output" | "update";

/** A field that identifies an item of an array by itself. */
const idPattern = /^_?(id|uuid|key|sku|code|slug)$/i;
/** The fields that identify an item together, if it has no such field. */
const partPattern = /(Id|ID|_id)$|^(name|email|title)$/;

/** Adds to `row` the fields that `whole` has and `known` lacks, wherever their object remains. */
export function keepFields(whole: unknown, known: unknown, row: unknown, relation: Relation): void {
  if (whole instanceof Map && known instanceof Map && row instanceof Map)
    for (const [key, item] of whole) keepFields(item, known.get(key), row.get(key), relation);
  else if (isList(whole) && isList(known) && isList(row)) {
    const [wholeItems, knownItems, rowItems] = [[...whole], [...known], [...row]];
    if (!knownItems.some((item) => typeof item === "object")) return;
    for (const [from, to] of matchItems(knownItems, rowItems, relation))
      keepFields(wholeItems[from], knownItems[from], rowItems[to], relation);
  } else if (isObject(whole) && isObject(known) && isObject(row))
    for (const [key, field] of Object.entries(whole)) {
      if (Object.hasOwn(known, key)) keepFields(field, known[key], row[key], relation);
      else if (!Object.hasOwn(row, key)) row[key] = field;
    }
}

/**
 * Maps the index of each item to that of the item that it has become: one with its values, or with
 * its ID. Other items of an update count as new, because a guess could move fields between items.
 */
function matchItems(before: unknown[], after: unknown[], relation: Relation): Map<number, number> {
  const getId = createIdReader(before, after);
  const [earlier, later] = [groupIndexes(before, getId), groupIndexes(after, getId)];
  const pairs = new Map<number, number>();
  for (const [id, sources] of earlier) {
    const targets = later.get(id) ?? [];
    const free = [...targets];
    for (const from of sources) {
      const at = free.findIndex((to) => isContained(before[from], after[to]));
      if (at >= 0) pairs.set(from, free.splice(at, 1)[0] as number);
    }
    // If some items of an ID have changed and none was added or removed, they are still in order.
    if (id !== undefined && free.length > 0 && sources.length === targets.length)
      for (const [at, from] of sources.entries()) pairs.set(from, targets[at] as number);
  }
  if (relation === "update" || before.length !== after.length) return pairs;
  // A schema has transformed the remaining items in place.
  const taken = new Set(pairs.values());
  for (const index of before.keys())
    if (!pairs.has(index) && !taken.has(index)) pairs.set(index, index);
  return pairs;
}

/** Returns a function that encodes the ID of an item, from the fields that both arrays have. */
function createIdReader(
  before: unknown[],
  after: unknown[],
): (item: unknown) => string | undefined {
  const sample = after.find(isObject) ?? {};
  const shared = Object.keys(before.find(isObject) ?? {}).filter((name) => name in sample);
  const id =
    shared.find((name) => /^_?id$/i.test(name)) ?? shared.find((name) => idPattern.test(name));
  const names = id === undefined ? shared.filter((name) => partPattern.test(name)) : [id];
  return (item) => {
    const parts = names.map((name) => Object(item)[name]);
    if (parts.every((part) => part === undefined)) return undefined;
    return Buffer.from(encodeValue(parts)).toString("latin1");
  };
}

function groupIndexes<Id>(items: unknown[], getId: (item: unknown) => Id): Map<Id, number[]> {
  const groups = new Map<Id, number[]>();
  for (const [index, id] of items.map(getId).entries()) {
    if (!groups.has(id)) groups.set(id, []);
    groups.get(id)?.push(index);
  }
  return groups;
}

/** Whether `later` has all values of `earlier`. It may have further fields, such as defaults. */
function isContained(earlier: unknown, later: unknown): boolean {
  if (!hasFields(earlier) || !hasFields(later)) return isDeepStrictEqual(earlier, later);
  return Object.entries(earlier).every(([key, field]) => isContained(field, later[key]));
}

const isList = (value: unknown): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Set;

const isObject = (value: unknown): value is Record<string, unknown> =>
  hasFields(value) && !Array.isArray(value);
