// The rule for one object in two places, on plain data and without regard to speed.
import { listEntries } from "./random-handler.ts";

const isCollection = (value: unknown): value is object =>
  typeof value === "object" &&
  value !== null &&
  !(value instanceof Date) &&
  !ArrayBuffer.isView(value);
const isList = (value: unknown): boolean => value instanceof Map || Array.isArray(value);
const isRecord = (value: unknown): value is Record<string, unknown> =>
  isCollection(value) && !isList(value) && !(value instanceof Set);
const listChildren = (value: object): object[] =>
  listEntries(value)
    .map(([, child]) => child)
    .filter(isCollection);

/** Returns the error of a command that leaves `state`, or null if it must be accepted. */
export function predictRefusal(state: object, initial: object): RegExp | null {
  /** Each collection, with the objects that `initial` has at its paths. */
  const declarations = new Map<object, Record<string, unknown>[]>();
  function hasCycle(value: object, declared: unknown, ancestors: object[]): boolean {
    if (ancestors.includes(value)) return true;
    const own = isRecord(value) && isRecord(declared) ? [declared] : [];
    declarations.getOrInsert(value, []).push(...own);
    return listEntries(value).some(
      ([key, child]) =>
        isCollection(child) && hasCycle(child, getOwn(own[0], key), [...ancestors, value]),
    );
  }
  if (hasCycle(state, initial, [])) return /is a cycle/;

  for (const [object, declared] of declarations) {
    const isTable = object !== state && declared.some((one) => Object.keys(one).length === 0);
    if (!isRecord(object) || isTable) continue;
    const collections = Object.entries(object)
      .filter(([key, child]) => isList(child) || declared.some((one) => isRecord(getOwn(one, key))))
      .map(([, child]) => child)
      .filter(isCollection);
    const seen = new Set(listChildren(object));
    for (const collection of new Set(collections))
      for (const item of new Set(listChildren(collection))) {
        if (seen.has(item) && !Object.isFrozen(item)) return /is the same object as state/;
        seen.add(item);
      }
  }
  return null;
}

const getOwn = (record: object | undefined, key: unknown): unknown =>
  record && Object.getOwnPropertyDescriptor(record, key as string)?.value;
