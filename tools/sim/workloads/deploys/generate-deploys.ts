import {
  listStages,
  listStrategies,
  type Stage,
} from "../../../../packages/testkit/simulator/src/cluster/rollout.ts";
import type { SeededRandom } from "../../../../packages/testkit/testing/src/index.ts";

/** A field's values are strings, unless its kind is `number`. Each `generated` default is new. */
export type FieldKind = "optional" | "default" | "generated" | "required" | "number";
/** How the input schema of a job or a timer treats the field `note`. */
export type InputKind = "unknown" | "optional" | "required";
export type TableName = "items" | "notes";

/** One release of the generated store, as data. An absent entry of a record is not declared. */
export interface Build {
  /** Counts the builds of a run from 0. */
  readonly number: number;
  readonly version: number;
  readonly minCallerVersion: number;
  /** Those to version 2 and up. `from` is the last release before each, even a skipped one. */
  readonly migrations: readonly { readonly from: Build; readonly kind: "step" | "rows" }[];
  /** Whether the first step of its last migration throws, after it has written rows. */
  readonly isFaulty?: boolean;
  /** Whether it has the edits of an earlier release that no node has run. */
  readonly hasSkipped?: boolean;
  /** Whether `number` is passed as `release`. */
  readonly hasRelease: boolean;
  /** Whether the tables' schemas reject unknown fields. Otherwise they strip them. */
  readonly isStrict: boolean;
  /** The fields of both tables, by path. `lines` is an array. */
  readonly fields: Readonly<Record<string, FieldKind>>;
  /** The default TTL of each table, or Infinity. */
  readonly tables: Readonly<Partial<Record<TableName, number>>>;
  /** The indexes of `items`, by name. */
  readonly indexes: Readonly<Record<string, { fields: string[]; isUnique: boolean }>>;
  readonly jobs: Readonly<Record<string, InputKind>>;
  readonly timers: Readonly<Record<string, InputKind>>;
  /** The size of a semaphore. */
  readonly permits: number;
}

/** The builds of a run, and the order in which nodes receive them. */
export interface Deploys {
  readonly builds: readonly Build[];
  readonly stages: readonly Stage<Build>[];
  /** If set, only this node runs jobs. */
  readonly workerId: number | null;
  /** The strategy and the edits of each deploy, for a failure message and for coverage. */
  readonly steps: readonly { readonly strategy: string; readonly edits: readonly string[] }[];
}

const fieldPaths = ["color", "size", "address.city", "address.zip", "lines.sku", "lines.tax"];
const fieldKinds: FieldKind[] = ["optional", "optional", "default", "required", "number"];
const inputKinds: InputKind[] = ["unknown", "optional", "required"];
const ttls = [400, 1_500, 4_000, Infinity];

/** Adds one of `names` to a record, or else changes or removes it. */
function editRecord<Value>(
  random: SeededRandom,
  record: Readonly<Record<string, Value>>,
  names: readonly string[],
  values: readonly Value[],
): Record<string, Value> {
  const name = random.pick(names);
  const { [name]: old, ...others } = record;
  if (old !== undefined && random.chance(1, 2)) return others;
  const changed = values.filter((value) => JSON.stringify(value) !== JSON.stringify(old));
  return { ...others, [name]: random.pick(changed) };
}

const editIndex = (name: string, isUnique: boolean, choices: string[][]): Edit => {
  const values = choices.map((fields) => ({ fields, isUnique }));
  return ({ indexes }, random) => ({ indexes: editRecord(random, indexes, [name], values) });
};

type Edit = (build: Build, random: SeededRandom) => Partial<Build>;

const edits: Readonly<Record<string, Edit>> = {
  field: ({ fields }, random) => ({ fields: editRecord(random, fields, fieldPaths, fieldKinds) }),
  strictness: ({ isStrict }) => ({ isStrict: !isStrict }),
  index: editIndex("team", false, [["team"], ["team", "email"]]),
  "unique index": editIndex("login", true, [["email"], ["team", "email"]]),
  ttl: ({ tables }, random) => ({
    tables: { ...tables, items: random.pick(ttls.filter((ttlMs) => ttlMs !== tables.items)) },
  }),
  table: ({ tables }, random) => ({ tables: editRecord(random, tables, ["notes"], ttls) }),
  job: ({ jobs }, random) => ({ jobs: editRecord(random, jobs, ["mail", "bill"], inputKinds) }),
  timer: ({ timers }, random) => ({
    timers: editRecord(random, timers, ["remind", "cancel"], inputKinds),
  }),
  setting: ({ permits }, random) => ({
    permits: random.pick([1, 2, 3].filter((one) => one !== permits)),
  }),
};

/** Adds or removes a constant default, an index on it, or a default that differs on each call. */
function editDefaults({ fields, indexes }: Build, random: SeededRandom): Partial<Build> {
  const tierIndex = { fields: ["tier"], isUnique: false };
  const withTier = editRecord<FieldKind>(
    random,
    fields,
    ["tier"],
    ["default", "default", "optional"],
  );
  const { token, ...withoutToken } = random.chance(2, 3) ? withTier : fields;
  const { tier, ...otherIndexes } = indexes;
  return {
    fields: random.chance(1, 2) ? { ...withoutToken, token: "generated" } : withoutToken,
    indexes: random.chance(1, 2) ? { ...otherIndexes, tier: tierIndex } : otherIndexes,
  };
}

function drawFirstBuild(random: SeededRandom): Build {
  let build: Build = {
    ...{ number: 0, version: 1, minCallerVersion: 1, migrations: [], permits: 2 },
    hasRelease: random.chance(1, 2),
    isStrict: random.chance(1, 2),
    fields: { color: "optional", "lines.sku": "optional" },
    tables: { items: random.pick([...ttls, Infinity]) },
    indexes: random.chance(1, 2) ? { login: { fields: ["email"], isUnique: true } } : {},
    jobs: { mail: "optional" },
    timers: { remind: "optional" },
  };
  for (const edit of Object.values(edits))
    if (random.chance(1, 3)) build = { ...build, ...edit(build, random) };
  return build;
}

function addMigration(
  build: Build,
  from: Build,
  random: SeededRandom,
  servesOldCallers: boolean,
): Build {
  const version = build.version + 1;
  const migrations = [...build.migrations, { from, kind: random.pick(["step", "rows"] as const) }];
  const minCallerVersion = servesOldCallers ? build.version : version;
  return { ...build, version, minCallerVersion, migrations };
}

/** Applies the edits of a release that is never deployed: new defaults, and perhaps a migration. */
function skipRelease(build: Build, random: SeededRandom): Build {
  const fields = { ...build.fields, [random.pick(fieldPaths)]: "default" as const };
  const edited = { ...build, ...editDefaults({ ...build, fields }, random) };
  return random.chance(1, 3) ? addMigration(edited, edited, random, false) : edited;
}

/**
 * Generates a store and one to three deploys, each of one to three edits.
 * @param fixedVoters - The number of voters, or 0 if the membership may change.
 */
export function generateDeploys(random: SeededRandom, fixedVoters: number): Deploys {
  let running = drawFirstBuild(random);
  const faults = random.fork("faulty migrations");
  const defaults = random.fork("defaults");
  const skips = random.fork("skipped releases");
  const conversions = random.fork("kinds of migrations");
  const builds = [running];
  const stages: Stage<Build>[] = [];
  const steps: Deploys["steps"][number][] = [];
  for (let left = random.between(1, 3); left > 0; left--) {
    // There are more kinds of edits of fields than of anything else.
    const kinds = [...Object.keys(edits), "field", "field", "unique index", "job"];
    const names = random.shuffle(kinds).slice(0, random.between(1, 3));
    const hasSkipped = skips.chance(1, 3);
    let next: Build = { ...running, number: builds.length, hasSkipped };
    if (hasSkipped) next = skipRelease(next, skips);
    const from = next;
    for (const name of names) next = { ...next, ...edits[name]?.(next, random) };
    if (defaults.chance(1, 2)) next = { ...next, ...editDefaults(next, defaults) };
    if (random.chance(1, 4) || (hasSkipped && skips.chance(1, 2)))
      next = addMigration(next, from, conversions, random.chance(1, 2));
    const hasMigration = next.version > running.version;
    const strategy = random.pick(listStrategies(hasMigration));
    // A trial runs only the first of two migrations, so it would not find a fault in the second.
    if (next.version === running.version + 1 && faults.chance(1, 2)) {
      const faulty = { ...next, isFaulty: true };
      builds.push(faulty);
      stages.push({ code: faulty, nodes: "all", mayStall: true });
      names.push("faulty migration");
      next = { ...next, number: builds.length };
    }
    if (hasSkipped) names.push("skipped release");
    builds.push(next);
    stages.push(...listStages(running, next, strategy));
    steps.push({ strategy, edits: hasMigration ? [...names, "migration"] : names });
    running = (stages.at(-1) as Stage<Build>).code;
  }
  const ending = fixedVoters >= 3 ? random.pick(["stalled", "oneWorker", "plain"]) : "plain";
  if (ending === "stalled") {
    const code = addMigration({ ...running, number: builds.length }, running, conversions, true);
    builds.push(code);
    stages.push({ code, nodes: "allButOne" });
    steps.push({ strategy: "stalled", edits: ["migration"] });
  }
  const workerId = ending === "oneWorker" ? random.between(1, fixedVoters) : null;
  return { builds, stages, workerId, steps };
}
