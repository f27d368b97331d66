// The checks of a migration's result. They run before it is logged, which cannot be undone.
import { isObject } from "@octopii/common";
import { absent, type Delta, forEachChild, getChild, isCollection } from "@octopii/typed-state";
import { describeKind, isRecord } from "./state-fields.ts";
import type { Fields } from "./stored-format.ts";

/** A stored value, before and after a migration. */
export interface Change {
  readonly before: unknown;
  readonly after: unknown;
}

const getChange = ({ before, after }: Change, key: unknown): Change => ({
  before: getChild(before, key),
  after: getChild(after, key),
});

/**
 * Returns the stored fields that a migration's `from` omits, with the objects that lead to them.
 * Its author may not know of such a field, so the result must still have it. Dropping a declared
 * object, however, drops everything in it.
 * @param known - The fields that any declaration is known to have.
 * @param declared - The fields of `from`.
 * @throws {TypeError} if the result lacks an omitted field.
 */
export function listCarriedFields(
  name: string,
  change: Change,
  known: Fields,
  declared: Fields,
  path: readonly string[] = [],
): Fields {
  const carried = new Map<string, Fields>();
  if (!isRecord(change.before)) return carried;
  for (const [key, fields] of known) {
    const child = getChange(change, key);
    const declaredFields = declared.get(key);
    if (child.before === absent) continue;
    if (declaredFields !== undefined && !isRecord(child.after)) continue;
    const childPath = [...path, key];
    if (child.after === absent)
      throw new TypeError(
        `${name} drops the stored field "${childPath.join(".")}", which its from omits. Declare the field in from, or keep it in the result.`,
      );
    const below = listCarriedFields(name, child, fields, declaredFields ?? new Map(), childPath);
    if (declaredFields === undefined || below.size > 0) carried.set(key, below);
  }
  return carried;
}

/**
 * Checks the fields of the next declaration. One that the state did not have may be missing,
 * because a later release may have added it. One that a command has cleared may stay so.
 * @param initial - The initial state of the next declaration.
 * @throws {TypeError} if a field is dropped, undefined, or another kind of object.
 */
export function checkDeclaredFields(
  name: string,
  { before, after }: Change,
  initial: unknown,
  path: readonly unknown[] = [],
): void {
  if (after === absent || after === undefined) {
    if (after === before || after === initial) return;
    throw new TypeError(
      `${name} ${after === absent ? "drops" : "stores undefined in"} the field "${path.join(".")}", which the next version declares. Assign it in the migration.`,
    );
  }
  if (isObject(initial) && isObject(after) && describeKind(initial) !== describeKind(after))
    throw new TypeError(
      `After ${name}, ${path.length === 0 ? "the state" : `the field "${path.join(".")}"`} is ${describeKind(after)}, but the next version declares ${describeKind(initial)}. Convert it in the migration.`,
    );
  if (isRecord(initial) && isRecord(after))
    forEachChild(initial, (child, key) => {
      checkDeclaredFields(name, getChange({ before, after }, key), child, [...path, key]);
    });
}

/**
 * Arithmetic on a missing property gives NaN. Commands may have stored one too, and a migration
 * must be able to move that, so only an increase is refused.
 * @throws {TypeError} with the path of a NaN.
 */
export function checkNewNaN(name: string, { before, after }: Change, delta: Delta): void {
  // The search visits each moved value, which a migration that renames a large map must not pay.
  if (!containsNaN(delta)) return;
  const added = findNaNs(after as object, before);
  if (added.count <= findNaNs(before as object, after).count) return;
  throw new TypeError(
    `${name} stores NaN at ${added.firstPath}. Correct the names that it reads, and give an optional number a default with ??.`,
  );
}

const containsNaN = (delta: Delta): boolean =>
  Array.isArray(delta) ? delta.some(containsNaN) : Number.isNaN(delta);

/** Counts the NaN keys and values in `state` that `other` does not have in the same place. */
function findNaNs(state: object, other: unknown): { count: number; firstPath: string | undefined } {
  let count = 0;
  let firstPath: string | undefined;
  const path: unknown[] = ["state"];
  const visit = (stored: object, otherStored: unknown): void =>
    forEachChild(stored, (child, key) => {
      const otherChild = getChild(otherStored, key);
      if (Object.is(child, otherChild)) return;
      path.push(key);
      if (Number.isNaN(child) || (Number.isNaN(key) && otherChild === absent)) {
        count++;
        firstPath ??= path.map(String).join(".");
      }
      if (isCollection(child)) visit(child, otherChild);
      path.pop();
    });
  visit(state, other);
  return { count, firstPath };
}
