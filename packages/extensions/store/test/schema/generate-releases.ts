import type { SeededRandom } from "@octopii/testing";
import { z } from "zod";
import { type Migration, missing, type TableDefinition, table } from "../../src/index.ts";
import { convert, define, inSteps, type Release, type Row } from "./users.ts";

export const dayMs = 86_400_000;

/** What one release declares. Every field is a number, and every row also has a distinct `id`. */
interface Shape {
  /** The default of each field, if it has one. */
  readonly fields: Map<string, number | undefined>;
  /** The fields that have an index. That of `id` is unique. */
  readonly indexes: Set<string>;
  ttlMs: number | undefined;
}

function toTable({ fields, indexes, ttlMs }: Shape): TableDefinition {
  const toSchema = (value: number | undefined) =>
    value === undefined ? z.number() : z.number().default(value);
  const shape = Object.fromEntries([...fields].map(([name, value]) => [name, toSchema(value)]));
  let users: Row = table(z.object({ id: z.number(), ...shape }), { ttlMs });
  for (const name of indexes) users = users[name === "id" ? "unique" : "index"](name, [name]);
  return users;
}

/** Writes the history of an application, one change for each release. */
export class ReleaseGenerator {
  readonly releases: Release[] = [];
  readonly changes: string[] = [];
  /** For each migration, the keys that it has converted. */
  readonly converted: number[][] = [];
  readonly #random: SeededRandom;
  readonly #migrations: Migration[] = [];
  readonly #shape: Shape = {
    fields: new Map(["a", "b", "c"].map((name) => [name, undefined])),
    indexes: new Set(),
    ttlMs: undefined,
  };
  /** A release that removed this field would have to edit the last migration, which writes it. */
  #writtenField: string | undefined;

  constructor(random: SeededRandom, length: number) {
    this.#random = random;
    for (let release = 1; release <= length; release++) {
      if (release > 1 && random.chance(1, 3)) this.#addVersion(`f${release}`);
      else if (release > 1) this.#changeWithinVersion(`f${release}`);
      this.releases.push(define(toTable(this.#shape), release, ...this.#migrations));
    }
  }

  /** No default or TTL changes or vanishes, because no declaration would record the earlier one. */
  #changeWithinVersion(newName: string): void {
    const [random, shape] = [this.#random, this.#shape];
    const { fields, indexes } = shape;
    const name = random.pick([...fields.keys()]);
    const isRemovable = fields.get(name) === undefined && name !== this.#writtenField;
    const change = random.pick(["default", "default", "index", "unique", "ttl", "ttl", "remove"]);
    if (change === "index" || change === "unique") {
      const field = change === "index" ? name : "id";
      if (!indexes.delete(field)) indexes.add(field);
    } else if (change === "ttl" && shape.ttlMs === undefined) shape.ttlMs = 2 * dayMs;
    else if (change === "remove" && isRemovable && fields.size > 1) this.#remove(name);
    else {
      fields.set(newName, fields.size + 1);
      if (random.chance(1, 2)) indexes.add(newName);
    }
    this.changes.push(`${change} ${name}`);
  }

  #remove(name: string): void {
    this.#shape.fields.delete(name);
    this.#shape.indexes.delete(name);
  }

  #addVersion(newName: string): void {
    const [random, shape] = [this.#random, this.#shape];
    const { fields, indexes } = shape;
    const from = toTable(shape);
    // The newest fields are the likeliest to have a default that the rows lack.
    const [name, fallback] = random.pick([...fields].slice(random.chance(3, 4) ? -1 : 0));
    const hasIndex = indexes.has(name);
    const change = random.pick(["rename", "unit", "fold", "forget", "delete", "ttl", "ttl"]);
    let toRow = (row: Row): Row => row;
    this.#writtenField = undefined;
    if (change === "rename" || change === "fold") {
      const factor = change === "fold" ? 3 : 1;
      this.#remove(name);
      fields.set(newName, change === "fold" ? 0 : fallback);
      toRow = ({ [name]: old, ...row }) => ({ ...row, [newName]: row[newName] ?? factor * old });
      this.#writtenField = newName;
    } else if (change === "unit") {
      fields.set(name, fallback && 100 * fallback);
      toRow = (row) => ({ ...row, [name]: 100 * row[name] });
    } else if (change === "forget" && fields.size > 1) this.#remove(name);
    else if (change === "delete") toRow = (row) => ((row.id + row[name]) % 5 === 0 ? missing : row);
    else shape.ttlMs = random.pick([undefined, dayMs, dayMs, 3 * dayMs]);

    const converted: number[] = [];
    const record = (row: Row): Row => {
      converted.push(row.id);
      return toRow(row);
    };
    const hasStep = random.chance(1, 2);
    const step = inSteps({ users: from }, ({ db }, cursor) => {
      // What it finds in the index shows whether that has the defaults.
      if (hasIndex && cursor === undefined)
        db.others.set(version, db.users.by[name].count({ prefix: [missing] }));
      const page = db.users.page({ limit: 5, cursor });
      for (const { key, value } of page.entries) {
        const row = toRow(value);
        if (row === missing) db.users.delete(key);
        else db.users.set(key, row);
      }
      return page.cursor;
    });
    const version = this.#migrations.push(hasStep ? step : convert(from, record)) + 1;
    this.converted.push(converted);
    this.changes.push(`version ${version}: ${change} ${name}${hasStep ? " in steps" : ""}`);
  }
}
