import {
  anything,
  aString,
  boolean,
  checkOptions,
  formatValue,
  integer,
  objectOrEmpty,
  optional,
  type Rule,
  rule,
} from "@octopii/common";
import {
  type CommandContext,
  defineModule,
  defineStore,
  type ModuleDefinition,
  type QueryContext,
  type StoreDefinition,
  table,
} from "@octopii/store";
import { defineEvents, events } from "./events.js";
import type {
  AdapterOptions,
  AdapterTables,
  AdapterTypes,
  ExpiryInput,
  ExtendInput,
  LiveRow,
  PageInput,
  Row,
  RowKey,
  SetInput,
} from "./types.js";

type Reader = Pick<QueryContext<AdapterTables>, "db" | "now">;
type Writer = Pick<CommandContext<AdapterTables>, "db" | "now">;

const aRowKey = rule(
  "a namespace and a hash",
  (key) => Array.isArray(key) && key.length === 2 && key.every(aString.accepts),
);
const aTtl = rule("a number of at least 0", (ttlMs) => typeof ttlMs === "number" && ttlMs >= 0);

/** Makes a Standard Schema, because a remote caller can send any input. */
function toSchema<Input>(findError: (input: unknown) => string | undefined) {
  const validate = (input: unknown): { value: Input } | { issues: { message: string }[] } => {
    const message = findError(input);
    return message === undefined ? { value: input as Input } : { issues: [{ message }] };
  };
  const types = undefined as { input: Input; output: Input } | undefined;
  return { "~standard": { version: 1 as const, vendor: "octopii", validate, types } };
}

const findMismatch = (name: string, value: unknown, { accepts, expected }: Rule) =>
  accepts(value) ? undefined : `${name} must be ${expected}, not ${formatValue(value)}`;

function objectOf<Input>(fields: Record<keyof Input, Rule>) {
  const rules = Object.entries<Rule>(fields);
  return toSchema<Input>((input) =>
    rules
      .map(([name, expects]) => findMismatch(name, objectOrEmpty(input)[name], expects))
      .find(Boolean),
  );
}

const keyInput = toSchema<RowKey>((key) => findMismatch("key", key, aRowKey));
const expiryInput = objectOf<ExpiryInput>({ key: aRowKey, ttlMs: aTtl });
const extendInput = objectOf<ExtendInput>({ key: aRowKey, ttlMs: aTtl, graceMs: optional(aTtl) });
const pageInput = objectOf<PageInput>({ namespace: aString, cursor: optional(aRowKey) });
const setInput = objectOf<SetInput>({
  key: aRowKey,
  ttlMs: aTtl,
  name: aString,
  value: anything,
  mustExist: optional(boolean),
});

const selectPage = ({ namespace, cursor }: PageInput) =>
  ({ prefix: [namespace], cursor, limit: 1_000 }) as const;

/** Callers receive a duration, so their clocks need not agree with the store's. */
function addTtl({ db, now }: Reader, key: RowKey, row: Row): LiveRow {
  return { ...row, ttlMs: (db.adapterRows.getExpiry(key) ?? Infinity) - now };
}

function increment(context: Writer, { key, ttlMs }: ExpiryInput): LiveRow {
  const hits = context.db.adapterRows.get(key)?.value as number | undefined;
  const row = { value: (hits ?? 0) + 1 };
  // Only the first hit sets the expiry, which is the end of the window.
  if (hits === undefined) context.db.adapterRows.set(key, row, { ttlMs });
  else context.db.adapterRows.update(key, row);
  return addTtl(context, key, row);
}

/**
 * Changing an expiry rewrites the row. So an extension adds the grace period, and the calls within
 * that period write nothing.
 */
function expire({ db, now }: Writer, { key, ttlMs, graceMs = 0 }: ExtendInput): boolean {
  if (ttlMs === 0) return db.adapterRows.delete(key);
  const expiresAt = db.adapterRows.getExpiry(key);
  if (expiresAt === undefined) return false;
  if (expiresAt < now + ttlMs) return db.adapterRows.expire(key, ttlMs + graceMs);
  return expiresAt <= now + ttlMs + graceMs || db.adapterRows.expire(key, ttlMs + graceMs / 2);
}

const tables: AdapterTables = { adapterRows: table() };

const definition = defineModule({
  tables,
  commands: {
    adapterSet: {
      input: setInput,
      run({ db }, { key, name, value, ttlMs, mustExist }) {
        if (mustExist && db.adapterRows.getExpiry(key) === undefined) return;
        if (ttlMs === 0) db.adapterRows.delete(key);
        else db.adapterRows.set(key, { name, value }, { ttlMs });
      },
    },
    adapterExpire: { input: extendInput, run: expire },
    adapterIncrement: { input: expiryInput, run: increment },
    adapterDecrement: {
      input: keyInput,
      run({ db }, key) {
        const hits = (db.adapterRows.get(key)?.value ?? 0) as number;
        if (hits > 0) db.adapterRows.update(key, { value: hits - 1 });
      },
    },
    adapterClear: {
      input: pageInput,
      run({ db }, input) {
        const { keys, cursor } = db.adapterRows.keyPage(selectPage(input));
        for (const key of keys) db.adapterRows.delete(key);
        return { result: keys.length, cursor };
      },
    },
  },
  queries: {
    adapterGet: {
      input: keyInput,
      run(context, key) {
        const row = context.db.adapterRows.get(key);
        return row && addTtl(context, key, row);
      },
    },
    adapterList: {
      input: pageInput,
      run(context, input) {
        const { entries, cursor } = context.db.adapterRows.page(selectPage(input));
        return { result: entries.map(({ key, value }) => addTtl(context, key, value)), cursor };
      },
    },
    adapterCount: {
      input: pageInput,
      run({ db }, input) {
        const { keys, cursor } = db.adapterRows.keyPage(selectPage(input));
        return { result: keys.length, cursor };
      },
    },
  },
});

/** The declared signatures, if the handlers have them. Otherwise using the result is an error. */
type Checked<Types> = Types extends {
  readonly [Part in "commands" | "queries"]: {
    readonly [Name in keyof AdapterTypes[Part]]: { run: AdapterTypes[Part][Name] };
  };
}
  ? ModuleDefinition<AdapterTypes>
  : unknown;

/**
 * Returns the tables and handlers that the adapters call, for the `include` of a store. Their names
 * start with `adapter` or `topic.adapterEvents`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
 */
export function adapters(options?: AdapterOptions): ModuleDefinition<AdapterTypes> {
  checkOptions("adapters()", options, { maxEventAgeMs: integer(1), maxEventBytes: integer(1) });
  // Share the default topic, because two modules of one store may both include this one.
  const module = defineModule({ include: [definition, options ? defineEvents(options) : events] });
  return module as unknown as Checked<NonNullable<typeof definition.types>>;
}

/** A store with only {@link adapters}, for an application that has no store of its own. */
export const adaptersStore: StoreDefinition<AdapterTypes> = defineStore({
  name: "adapters",
  include: [adapters()],
});
