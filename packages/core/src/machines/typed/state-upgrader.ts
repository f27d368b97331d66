import { isObject } from "@octopii/common";
import { freeze } from "immer";
import { type Handler, runHandler, runOnDraft } from "./run-handler.js";
import { isRecord } from "./state-codec.js";
import type { Fields, Root, Schema } from "./stored-format.js";

/** A root that the handlers of one release can use. */
export interface UpgradedRoot extends Root {
  readonly state: object;
}

/**
 * Converts a replicated state to the one that a release expects: it adds the release's new fields,
 * and runs its migrations. The result is a local view. It becomes the replicated state only if the
 * leader logs the difference (invariant: a deploy cannot change the past).
 */
export class StateUpgrader {
  readonly #initial: UpgradedRoot;
  readonly #migrations: Readonly<Record<number, Handler>>;
  /** The schemas that need no upgrade. Commands keep the schema object of their state. */
  readonly #current = new WeakSet<Schema>();
  readonly #views = new WeakMap<Root, UpgradedRoot | { readonly error: unknown }>();

  /** @param initial - The frozen initial state. */
  constructor(initial: object, version: number, migrations: Readonly<Record<number, Handler>>) {
    this.#initial = { state: initial, schema: { version, fields: listFields(initial) } };
    this.#migrations = migrations;
  }

  /**
   * @param root - Must not have a higher version than the release.
   * @throws if a migration is missing or fails.
   */
  upgrade(root: Root): UpgradedRoot {
    if (root.state === null) return this.#initial;
    if (this.#current.has(root.schema)) return root as UpgradedRoot;
    let view = this.#views.get(root);
    if (view === undefined) {
      try {
        view = this.#createView(root as UpgradedRoot);
        this.#current.add(view.schema);
      } catch (error) {
        view = { error };
      }
      this.#views.set(root, view);
    }
    if ("error" in view) throw view.error;
    return view;
  }

  #createView(root: UpgradedRoot): UpgradedRoot {
    const initial = this.#initial;
    const { version } = initial.schema;
    const completed = addNewFields(root.state, root.schema.fields, initial.state);
    const before = completed.value as object;
    let state = before;
    for (let next = root.schema.version + 1; next <= version; next++)
      state = this.#migrate(state, next);
    checkShape(before, state, initial.state);
    // Older code never returns after a migration, so the fields that only it had are forgotten.
    if (root.schema.version < version) return { state, schema: initial.schema };
    if (completed.fields === root.schema.fields) return root;
    return { state, schema: { version, fields: completed.fields } };
  }

  #migrate(base: object, version: number): object {
    const name = `migrations[${version}]`;
    const migration = this.#migrations[version];
    if (migration === undefined) throw new TypeError(`The definition has no ${name}.`);
    const { state, result } = runOnDraft(base, (draft) => runHandler(name, migration, draft));
    if (!isObject(result) || result === state) return state;
    if (state === base) return result;
    throw new TypeError(`${name} modified the state and also returned an object. Do only one.`);
  }
}

/** Refuses a state that the handlers cannot use, such as a migration's accidental return value. */
function checkShape(before: object, after: object, initial: object): void {
  const getKind = (value: object): string => Object.prototype.toString.call(value);
  if (getKind(after) !== getKind(initial))
    throw new TypeError(
      `The state is ${getKind(after)}, but the definition has ${getKind(initial)}. Convert it in a migration that returns the new state.`,
    );
  if (!isRecord(initial)) return;
  const wasDeleted = (key: string): boolean => isRecord(before) && !Object.hasOwn(before, key);
  const lost = Object.keys(initial).find((key) => !Object.hasOwn(after, key) && !wasDeleted(key));
  if (lost !== undefined)
    throw new TypeError(`The migrated state lacks the field "${lost}", which the definition has.`);
}

function listFields(initial: unknown): Fields {
  const entries = isRecord(initial) ? Object.entries(initial) : [];
  return new Map(entries.map(([key, value]) => [key, listFields(value)]));
}

/** Adds the properties of `initial` that `known` lacks. Returns its arguments if there are none. */
function addNewFields(
  value: unknown,
  known: Fields,
  initial: unknown,
): { readonly value: unknown; readonly fields: Fields } {
  if (!isRecord(value) || !isRecord(initial)) return { value, fields: known };
  const values: [string, unknown][] = [];
  const fields = new Map(known);
  for (const [key, initialChild] of Object.entries(initial)) {
    const knownChild = known.get(key);
    const isPresent = Object.hasOwn(value, key);
    if (!isPresent && knownChild !== undefined) continue;
    const child = isPresent
      ? addNewFields(value[key], knownChild ?? new Map(), initialChild)
      : { value: initialChild, fields: listFields(initialChild) };
    if (child.fields === knownChild) continue;
    values.push([key, child.value]);
    fields.set(key, child.fields);
  }
  if (values.length === 0) return { value, fields: known };
  const copy = { ...value, ...Object.fromEntries(values) };
  return { value: freeze(Object.setPrototypeOf(copy, Object.getPrototypeOf(value))), fields };
}
