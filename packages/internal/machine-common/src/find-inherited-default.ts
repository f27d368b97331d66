import { isDeepStrictEqual } from "node:util";
import { objectOrEmpty } from "@octopii/common";

/** An object in the `json` of an ArkType schema. A field with a default counts as optional. */
interface Shape {
  readonly required?: readonly Field[];
  readonly optional: readonly Field[];
}

interface NamedShape {
  readonly path: string;
  readonly shape: Shape;
}

interface Field {
  readonly key: string;
}

function listShapes(json: unknown): Shape[] {
  if (typeof json !== "object" || json === null) return [];
  const inner = Object.values(json).flatMap(listShapes);
  return Array.isArray(objectOrEmpty(json).optional) ? [json as Shape, ...inner] : inner;
}

function listArkTypeShapes(schema: unknown): Shape[] {
  const { vendor } = objectOrEmpty(objectOrEmpty(schema)["~standard"]);
  return vendor === "arktype" ? listShapes(objectOrEmpty(schema).json) : [];
}

/** Returns the name of a field whose default `patch` shares with `whole`, if it is its patch. */
function findSharedDefault(patch: Shape, whole: Shape): string | undefined {
  const isOptional = (field: Field): boolean =>
    patch.optional.some((other) => other.key === field.key && isDeepStrictEqual(field, other));
  if (!whole.required?.some(isOptional)) return undefined;
  return whole.optional.find((field) => "default" in field && isOptional(field))?.key;
}

/**
 * ArkType's `partial()` keeps defaults as Zod's does, but leaves no mark on their fields. An input
 * is therefore taken for the `partial()` of another schema of its definition if it has a required
 * field of that schema as an optional one.
 * @returns The problem of a command whose input shares a default with such a schema, or null.
 */
export function findInheritedDefault(commands: object, tables: object = {}): string | null {
  const inputs = listNamedShapes(commands, "input", "commands");
  const sources = [...listNamedShapes(tables, "schema", "tables"), ...inputs];
  for (const input of inputs)
    for (const source of sources) {
      const field = findSharedDefault(input.shape, source.shape);
      if (field === undefined) continue;
      return `${input.path} makes fields of ${source.path} optional, but keeps the default of ${field}, as after ArkType's partial(). A call that omits ${field} would overwrite the stored value. Declare it again without its default, as in .partial().merge({ "isPublic?": "boolean" }). If the default is intended, apply it in the handler`;
    }
  return null;
}

function listNamedShapes(owners: object, key: string, prefix: string): NamedShape[] {
  return Object.entries(owners).flatMap(([name, owner]) => {
    const path = `${prefix}.${name}.${key}`;
    return listArkTypeShapes(objectOrEmpty(owner)[key]).map((shape) => ({ path, shape }));
  });
}
