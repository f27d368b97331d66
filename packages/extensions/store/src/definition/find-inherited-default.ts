import { isDeepStrictEqual } from "node:util";
import { objectOrEmpty } from "@octopii/common";

/** An object in the `json` of an ArkType schema. A field with a default counts as optional. */
interface Shape {
  readonly required?: readonly Field[];
  readonly optional?: readonly Field[];
}

interface Field {
  readonly key: string;
}

function listShapes(json: unknown): Shape[] {
  if (typeof json !== "object" || json === null) return [];
  const inner = Object.values(json).flatMap(listShapes);
  return Array.isArray(objectOrEmpty(json).optional) ? [json, ...inner] : inner;
}

function listArkTypeShapes(schema: unknown): Shape[] {
  const { vendor } = objectOrEmpty(objectOrEmpty(schema)["~standard"]);
  return vendor === "arktype" ? listShapes(objectOrEmpty(schema).json) : [];
}

/**
 * ArkType's `partial()` keeps defaults as Zod's does, but leaves no mark on their fields. An input
 * is therefore taken for the `partial()` of a table's schema if it has a required field of that
 * schema as an optional one.
 * @returns The name of a field whose default such an input shares with the table.
 */
export function findInheritedDefault(input: unknown, rowSchema: unknown): string | undefined {
  for (const { optional: inputFields = [] } of listArkTypeShapes(input)) {
    const isInInput = (field: Field): boolean =>
      inputFields.some((other) => isDeepStrictEqual(field, other));
    for (const { required = [], optional = [] } of listArkTypeShapes(rowSchema)) {
      const inherited = optional.find((field) => "default" in field && isInInput(field));
      if (inherited !== undefined && required.some(isInInput)) return inherited.key;
    }
  }
  return undefined;
}
