import { isDeepStrictEqual } from "node:util";
import { coordination } from "../../../../packages/extensions/coordination/src/index.ts";
import {
  type CommandContext,
  defineStore,
  type Index,
  isRejection,
  type JobContext,
  type QueryContext,
  type StoreDefinition,
  type Table,
  table,
} from "../../../../packages/extensions/store/src/index.ts";
import { getErrorCode, objectOrEmpty } from "../../../../packages/internal/common/src/index.ts";
import type { StandardSchema } from "../../../../packages/rpc/src/index.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { type ArchiveRow, convertArchiveRow, fillArchive, oldArchive } from "./archive.ts";
import type { Build, InputKind, TableName } from "./generate-deploys.ts";
import { findLostField, getTtl, type Input, type ModelRow, type Order } from "./model.ts";
import {
  createDefaultsSchema,
  createField,
  createSchema,
  createValue,
  type Fields,
  findMissingDefault,
  getInputShape,
  getRowShape,
  pickKnown,
  repair,
} from "./schemas.ts";

/** A write to one row. The code that runs it decides what the choices select. */
export interface Write {
  readonly number: number;
  /**
   * `spread` passes the stored row back. `rebuild` passes only the fields that the code knows, and
   * repairs them. `update` passes undefined for the top-level fields that do not change.
   */
  readonly style: "spread" | "rebuild" | "update" | "reverse" | "delete";
  readonly table: TableName;
  readonly key: string;
  readonly fieldChoice: number;
  readonly email: string;
  readonly ttlMs: number | undefined;
  /** Undefined for a client, which accepts any version. */
  readonly callerVersion?: number | undefined;
}

/** A request for a job or a timer of some type that the running code has. */
export interface Request {
  readonly number: number;
  readonly kind: Order["kind"];
  readonly delayMs: number;
  readonly group: string | undefined;
}

export type JobHandler = (input: Input, context: JobContext) => Promise<void>;

/** A generated definition. Its types are erased, because they differ between builds. */
export type Code = StoreDefinition & { readonly build: Build };

const modelTables = {
  /** By table and key. */
  model: table<ModelRow, [string, string]>(),
  /** The rows that the last write found to have expired. */
  expired: table<ModelRow, number>(),
  /** The time (`now`) and the `operation` of the last write, and the number of `writes`. */
  counters: table<number>(),
  orders: table<Order, number>(),
  /** The numbers of the orders whose command has committed. */
  completions: table<true, number>(),
  /** A message by oracle. A handler cannot throw it, because its run may be discarded. */
  violations: table<string>(),
  archive: table<ArchiveRow, number>(),
};

type Context = CommandContext<typeof modelTables>;

/** Every build has an empty table of this name, which identifies it in a member's manifest. */
export const getMarker = ({ number }: Build): string => `build${number}marker`;

const getTable = ({ db }: Context, name: TableName): Table<Fields> | undefined =>
  Reflect.get(db, name);

/**
 * Moves the rows that handlers no longer see out of the model, for the checks to judge. Checks the
 * defaults of the others, and adds a generated one to the model, because it must be stored.
 */
function recordExpired(context: Context, build: Build): void {
  const { db, now } = context;
  db.counters.set("now", now);
  const schema = createSchema(getRowShape(build), build.isStrict);
  for (const { key, value: row } of db.model.range()) {
    if (!(row.table in build.tables)) continue;
    const read = getTable(context, row.table)?.get(row.key);
    if (read === undefined) {
      db.expired.set(row.write, row);
      db.model.delete(key);
      continue;
    }
    const { value } = objectOrEmpty(schema["~standard"].validate(read));
    const lacking = findLostField(value, read);
    if (lacking !== null) db.violations.set("field", `row ${row.key} lacks the default ${lacking}`);
    if (read.token === undefined || row.value.token !== undefined) continue;
    sometimes("deploy: generated default read");
    db.model.set(key, { ...row, value: { ...row.value, token: read.token } });
  }
  checkDefaultIndex(context, build);
}

function checkDefaultIndex(context: Context, { indexes }: Build): void {
  const items = getTable(context, "items") as Table<Fields> & {
    by: { tier: Index<Fields, string, [string]> };
  };
  if (!("tier" in indexes) || items.by.tier.status().state !== "ready") return;
  const expected = items.range().filter(({ value }) => value.tier === "<default>").length;
  const count = items.by.tier.count({ prefix: ["<default>"] });
  if (count > 0) sometimes("deploy: default found by index");
  if (count !== expected)
    context.db.violations.set("index", `the index has ${count} of ${expected} rows with a default`);
}

/** Changes one field that the code knows, or the order of the lines. */
function edit(row: Fields, { number, style, fieldChoice, email }: Write, build: Build): Fields {
  const copy = structuredClone(row) as Fields & { lines: Fields[]; address: Fields };
  if (style === "reverse") return { ...copy, lines: copy.lines.reverse() };
  const choices = Object.entries(build.fields);
  const choice = choices[fieldChoice % (choices.length + 1)];
  if (choice === undefined) return { ...copy, email };
  const [first = "", nested] = choice[0].split(".");
  const parent = nested === undefined ? copy : first === "lines" ? copy.lines[0] : copy.address;
  Object.assign(parent as Fields, { [nested ?? first]: createField(choice[1], number) });
  return copy;
}

const getChanges = (before: Fields, after: Fields): Fields =>
  Object.fromEntries(
    Object.entries(after).map(([name, field]) => [
      name,
      isDeepStrictEqual(field, before[name]) ? undefined : field,
    ]),
  );

function write(context: Context, input: Write, build: Build): void {
  const { db, now } = context;
  const { number, key, style, email, ttlMs } = input;
  const name = input.table in build.tables ? input.table : "items";
  const rows = getTable(context, name) as Table<Fields>;
  const callerVersion = input.callerVersion ?? build.version;
  if (callerVersion < build.minCallerVersion || callerVersion > build.version)
    db.violations.set("update", `version ${build.version} served a caller of ${callerVersion}`);
  if (callerVersion < build.version) sometimes("deploy: older caller served");
  fillArchive(db.archive, build);
  recordExpired(context, build);
  db.counters.set("operation", number);
  db.counters.set("writes", (db.counters.get("writes") ?? 0) + 1);
  const [stored, old] = [rows.get(key), db.model.get([name, key])];
  if (stored !== undefined && old === undefined)
    return db.violations.set("expiry", `row ${key} of ${name} has returned after it expired`);
  if (style === "delete") {
    rows.delete(key);
    return void db.model.delete([name, key]);
  }
  const shape = getRowShape(build);
  const created = { ...createValue(shape, number), email, team: `<t${number % 3}>` };
  const passed = stored && style === "rebuild" ? repair(shape, pickKnown(shape, stored)) : stored;
  const value = passed ? edit(passed as Fields, input, build) : created;
  const parsed = objectOrEmpty(createSchema(shape, build.isStrict)["~standard"].validate(value));
  const options = ttlMs ? { ttlMs } : undefined;
  const subject = `build ${build.number}`;
  const isPermanent = old?.ttlMs === Infinity && build.tables[name] === Infinity;
  const needsTtl = stored && old?.isExplicit && !isPermanent && style !== "update" && !ttlMs;
  try {
    if (stored && style === "update") rows.update(key, getChanges(stored, value), options);
    else rows.set(key, value, options);
  } catch (error) {
    if (isRejection(error)) return;
    if ((parsed.issues || needsTtl) && getErrorCode(error) === "OCTOPII_STORE_INVALID_VALUE")
      return;
    return db.violations.set("update", `${subject} cannot write ${key}: ${error}`);
  }
  if (needsTtl) db.violations.set("expiry", `${subject} replaced the expiry of ${key}`);
  if (parsed.issues) db.violations.set("update", `${subject} wrote the invalid row ${key}`);
  // The store has generated a token of its own if the value has none.
  const written: Fields = { ...rows.get(key), token: (value as Fields).token };
  if (
    style === "rebuild" &&
    !isDeepStrictEqual(written, { ...objectOrEmpty(parsed.value), token: written.token })
  )
    db.violations.set("field", `${subject} left a field out of ${key}, which still has it`);
  const ttl = getTtl(old, now, ttlMs, build.tables[name] as number, style === "update");
  db.model.set([name, key], { table: name, key, write: number, value, ...ttl });
}

/**
 * Rewrites a few rows. The model keeps their TTLs. Each row must have every default of `from`,
 * whether or not the release that added it has run.
 */
function migrate(
  context: Context,
  cursor: [string, string] | undefined,
  from: Build,
  build: Build,
) {
  const format = from.version + 1;
  const page = context.db.model.page({ limit: 4, cursor });
  for (const { key, value: row } of page.entries) {
    const rows = row.table in from.tables ? getTable(context, row.table) : undefined;
    const stored = rows?.get(row.key);
    if (stored === undefined) continue;
    const lacking = findMissingDefault(getRowShape(from), stored);
    if (lacking !== undefined)
      context.db.violations.set(
        "field",
        `migration ${format} sees no default in ${lacking} of ${row.key}`,
      );
    if (from.hasSkipped && findMissingDefault(getRowShape(from), row.value))
      sometimes("deploy: default seen after a skipped release");
    const shape = getRowShape(build);
    const kept = (build.isStrict ? pickKnown(shape, stored) : stored) as Fields;
    // The `from` of a later migration accepts any row.
    const value =
      format < build.version
        ? { ...stored, format }
        : (repair(shape, { ...kept, format }) as Fields);
    rows?.set(row.key, value);
    context.db.model.set(key, { ...row, value });
  }
  if (build.isFaulty && format === build.version) throw new Error("The migration is faulty.");
  return page.cursor;
}

function order(context: Context, { number, kind, delayMs, group }: Request, build: Build): void {
  const types = Object.entries(build[kind]);
  const [name, inputKind] = types[number % types.length] ?? [];
  if (name === undefined) return;
  const input = createValue(getInputShape(inputKind as InputKind), number) as Input;
  let id = `timer ${number}`;
  if (kind === "jobs") id = context.enqueue(name, input, { delayMs, group });
  else context.schedule({ key: id, afterMs: delayMs }, name, input);
  context.db.orders.set(number, { kind, name, id, input });
}

function finish({ db }: Context, { number }: Input): void {
  if (db.completions.get(number)) db.violations.set("job", `order ${number} was completed twice`);
  db.completions.set(number, true);
}

function retryDeadLetters({ db, jobs }: Context, build: Build): void {
  for (const { value } of db.orders.range())
    if (value.kind === "jobs" && value.name in build.jobs) jobs.retry(value.id);
}

function defineTables(build: Build, schema: StandardSchema<Fields, Fields>) {
  return mapValues(build.tables, (ttlMs, name) => {
    let definition = table<Fields>(schema, ttlMs < Infinity ? { ttlMs } : undefined);
    for (const [index, { fields, isUnique }] of Object.entries(
      name === "items" ? build.indexes : {},
    ))
      definition = definition[isUnique ? "unique" : "index"](index, fields as [string]);
    return definition;
  });
}

/** A unique index of the old release may have failed on duplicates, so `from` leaves those out. */
function defineOldTables(from: Build) {
  const indexes = Object.entries(from.indexes).filter(([, { isUnique }]) => !isUnique);
  const loosened = { ...from, indexes: Object.fromEntries(indexes) };
  return defineTables(loosened, createDefaultsSchema(getRowShape(from)));
}

function defineMigration({ from, kind }: Build["migrations"][number], build: Build): object {
  const version = from.version + 1;
  const tables = defineOldTables(from);
  // The archive may still be empty, and a faulty converter would then pass.
  if (kind === "step" || (build.isFaulty && version === build.version))
    return {
      from: { ...tables, model: modelTables.model },
      step: (context: Context, cursor: never) => migrate(context, cursor, from, build),
    };
  return {
    from: { ...tables, archive: oldArchive },
    rows: { archive: (row: ArchiveRow) => convertArchiveRow(row, version) },
  };
}

const mapValues = <From, To>(record: Record<string, From>, map: (from: From, name: string) => To) =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value, name)]));

/** Returns the definition of a build. */
export function defineBuild(build: Build, runJob: JobHandler): Code {
  const toSchema = (kind: InputKind) => createSchema(getInputShape(kind), build.isStrict);
  const countWrites = ({ db }: QueryContext<typeof modelTables>) => db.counters.get("writes") ?? 0;
  const options = {
    name: "deploys",
    version: build.version,
    minCallerVersion: build.minCallerVersion,
    release: build.hasRelease ? build.number + 1 : 0,
    include: [coordination()],
    tables: {
      ...modelTables,
      ...defineTables(build, createSchema(getRowShape(build), build.isStrict)),
      [getMarker(build)]: table(),
    },
    commands: {
      write: (context: Context, input: Write) => write(context, input, build),
      order: (context: Context, input: Request) => order(context, input, build),
      retry: (context: Context) => retryDeadLetters(context, build),
      finish,
      ...mapValues(build.timers, (kind) => ({ input: toSchema(kind), run: finish })),
    },
    queries: { writes: countWrites },
    jobs: mapValues(build.jobs, (kind) => ({
      ...{ maxAttempts: 1_000, retryDelayMs: 10, retentionMs: 86_400_000 },
      input: toSchema(kind),
      run: runJob,
    })),
    migrations: Object.fromEntries(
      build.migrations.map((one, at) => [at + 2, defineMigration(one, build)]),
    ),
  };
  return { ...(defineStore as (options: object) => StoreDefinition)(options), build };
}
