// The check of a migration's result, for typed machines and the store. JavaScript reads a
// misspelled property as `undefined`, so such a migration succeeds, and cannot be undone.

/** What the rows of one table have under one name, at any depth. */
interface Field {
  readonly table: string;
  readonly name: string | null;
  /** How many values are neither undefined nor a text with that word. */
  values: number;
  texts: number;
  nans: number;
  /** The first value. Objects are not compared, so they all have the same sample. */
  sample: unknown;
  isConstant: boolean;
  blankPath?: string;
  nanPath?: string;
}

/** What is wrong with a migration's result. */
export interface MigrationProblem {
  /** Follows the migration's name, and includes the remedy. */
  readonly message: string;
  /** The key of a field without any value. A value in one other row would refute the problem. */
  readonly blankField?: string;
}

/** What the caller knows besides the two censuses. */
export interface MigrationEvidence {
  /** Whether a field may be undefined in all these rows, for example because another has it. */
  readonly mayBeBlank?: (key: string, name: string) => boolean;
  /** Whether the migration is known to have read a field by its name. */
  readonly wasRead?: (name: string) => boolean;
}

const anObject = Symbol("object");

/** A template literal turns a missing property into that word. */
export const showsUndefined = (value: unknown): boolean =>
  value === undefined || (typeof value === "string" && value.includes("undefined"));

/** Identifies a field in a {@link FieldCensus}. */
export const getFieldKey = (table: string, name: string | null): string =>
  name === null ? table : `${table}\0${name}`;

/** Counts the values in rows by the names of their fields, so that it can ignore moved rows. */
export class FieldCensus {
  readonly #fields = new Map<string, Field>();

  /**
   * @param name - Null for a value that is no field of a row, such as an item or a Map's key.
   * @param getPath - Returns the place of the value, for an error message.
   */
  add(table: string, name: string | null, value: unknown, getPath: () => string): void {
    const field = this.#fields.getOrInsertComputed(getFieldKey(table, name), () => {
      return { table, name, values: 0, texts: 0, nans: 0, sample: undefined, isConstant: true };
    });
    if (showsUndefined(value)) {
      if (value !== undefined) field.texts++;
      field.blankPath ??= getPath();
      return;
    }
    if (Number.isNaN(value)) {
      field.nans++;
      field.nanPath ??= getPath();
    }
    const sample = typeof value === "object" && value !== null ? anObject : value;
    if (field.values === 0) field.sample = sample;
    else if (!Object.is(field.sample, sample)) field.isConstant = false;
    field.values++;
  }

  /** Returns how many values other than NaN the field with this key has. */
  count(key: string): number {
    const { values = 0, nans = 0 } = this.#fields.get(key) ?? {};
    return values - nans;
  }

  /** Returns the keys of the named fields that have a value here, and none in `other`. */
  listOnlyHere(other: FieldCensus): string[] {
    return this.#listOnlyHere(other).map(({ table, name }) => getFieldKey(table, name));
  }

  /** Compares this census of a migration's result with that of the rows before it. */
  findProblem(before: FieldCensus, evidence: MigrationEvidence = {}): MigrationProblem | null {
    return this.#findNewNaN(before) ?? this.#findBlankField(before, evidence);
  }

  /** Commands may have stored a NaN, and a migration must be able to move it. */
  #findNewNaN(before: FieldCensus): MigrationProblem | null {
    if (this.#sum("nans") <= before.#sum("nans")) return null;
    const [, field] = this.#fields
      .entries()
      .find(([key, { nans }]) => nans > (before.#fields.get(key)?.nans ?? 0)) as [string, Field];
    return {
      message: `stores NaN at ${field.nanPath}. Correct the names that it reads, and give an optional number a default with ??.`,
    };
  }

  /** A new field without values may be optional, so it is a problem only beside a lost field. */
  #findBlankField(before: FieldCensus, evidence: MigrationEvidence): MigrationProblem | null {
    const hasNewTexts = this.#sum("texts") > before.#sum("texts");
    let lost: Field[] | undefined;
    for (const [key, { table, name, values, texts, blankPath }] of this.#fields) {
      if (name === null || values > 0 || (texts > 0 && !hasNewTexts)) continue;
      if (before.#fields.has(key) || evidence.mayBeBlank?.(key, name)) continue;
      lost ??= this.#listLost(before, evidence);
      const field = lost.find((one) => one.table === table || !this.#hasTable(one.table));
      if (field === undefined) continue;
      const [dropped, added] = [field.name, name].map((one) => JSON.stringify(one?.slice(0, 64)));
      return {
        message: `drops ${dropped}, and adds ${added}, which is undefined in every row, as at ${blankPath}. Correct the name that it reads. If no row has a value yet, leave the new field out, or store null.`,
        blankField: key,
      };
    }
    return null;
  }

  /**
   * Returns the dropped fields that no new field replaces. A renamed field starts with the same
   * value. A converted one has the same type, and varies only if the old one did.
   */
  #listLost(before: FieldCensus, { wasRead }: MigrationEvidence): Field[] {
    let dropped = before.#listOnlyHere(this);
    let added = this.#listOnlyHere(before);
    const describers: ((field: Field) => unknown)[] = [
      ({ sample }) => sample,
      ({ sample, isConstant }) => `${typeof sample} ${isConstant}`,
    ];
    for (const describe of describers) {
      const candidates = Map.groupBy(added, describe);
      dropped = dropped.filter((field) => candidates.get(describe(field))?.pop() === undefined);
      added = [...candidates.values()].flat();
    }
    return dropped.filter(({ name }) => !wasRead?.(name as string));
  }

  #listOnlyHere(other: FieldCensus): Field[] {
    const isOnlyHere = (key: string, { name, values }: Field): boolean =>
      name !== null && values > 0 && !other.#fields.get(key)?.values;
    return [...this.#fields].filter((entry) => isOnlyHere(...entry)).map(([, field]) => field);
  }

  #hasTable(table: string): boolean {
    return this.#fields.has(getFieldKey(table, null));
  }

  #sum(count: "nans" | "texts"): number {
    return this.#fields.values().reduce((sum, field) => sum + field[count], 0);
  }
}
