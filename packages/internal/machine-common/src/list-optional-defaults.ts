// Standard Schema cannot list a schema's fields, and JSON Schema shows an optional default as a
// plain one. Validating a sample would run the application's functions. This file therefore reads
// the structure of Zod 4. The `partial()` of Zod 3 and of Valibot leaves defaults out.
import { isObject, objectOrEmpty } from "@octopii/common";

type Definition = ReturnType<typeof objectOrEmpty>;

/** A lazy schema may create new parts without end. */
const maxParts = 10_000;
/** The properties of a definition that hold one or several schemas, apart from its fields. */
const partKeys = ["innerType", "in", "out", "left", "right", "options"];
const itemKeys = ["element", "items", "rest", "valueType", "catchall"];

const getDefinition = (schema: unknown): Definition =>
  objectOrEmpty(objectOrEmpty(objectOrEmpty(schema)._zod).def);

/** A recursive schema may refer to a constant that its module has not initialized yet. */
function readIfReady(read: () => unknown): unknown {
  try {
    return read();
  } catch {
    return undefined;
  }
}

function listParts(definition: Definition, keys: readonly string[]): unknown[] {
  const { type, getter } = definition;
  if (type === "lazy") return [readIfReady(getter as () => unknown)];
  return keys.flatMap((key) => definition[key] ?? []);
}

/** Whether a schema replaces a missing value with a default. */
function hasDefault(schema: unknown): boolean {
  const parts = new Set([schema]);
  for (const part of parts) {
    const definition = getDefinition(part);
    if (definition.type === "default" || definition.type === "prefault") return true;
    if (definition.type === "nonoptional" || parts.size > maxParts) continue;
    for (const inner of listParts(definition, ["innerType", "in", "options"])) parts.add(inner);
  }
  return false;
}

/** Returns the paths of the fields that are optional around a default, as after `partial()`. */
export function listOptionalDefaults(schema: unknown): string[] {
  const found: string[] = [];
  // Iterating a Map also visits the entries that the loop adds.
  const paths = new Map<unknown, string>([[schema, ""]]);
  for (const [part, path] of paths) {
    if (paths.size > maxParts) break;
    const definition = getDefinition(part);
    for (const inner of listParts(definition, partKeys)) paths.getOrInsert(inner, path);
    if (definition.type === "lazy") continue;
    for (const item of listParts(definition, itemKeys)) paths.getOrInsert(item, `${path}[]`);
    const shape = readIfReady(() => isObject(definition.shape) && { ...definition.shape });
    for (const [name, field] of Object.entries(objectOrEmpty(shape))) {
      const fieldPath = path === "" ? name : `${path}.${name}`;
      if (getDefinition(field).type === "optional" && hasDefault(field)) found.push(fieldPath);
      paths.getOrInsert(field, fieldPath);
    }
  }
  return found;
}
