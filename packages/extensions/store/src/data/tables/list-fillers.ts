import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";

// JSON Schema omits transforms and the content of a Map, and Zod 3 and lazy schemas keep their
// fields in a function. This file therefore walks a schema's own structure. It lists no values and
// no source, because those can differ between the processes and bundles of the same code.

type Definition = Readonly<Record<string, unknown>>;

/** A lazy schema or a getter may build another schema on each call, without end. */
const maxParts = 10_000;
const maxDepth = 100;

/** Returns the paths at which a schema of Zod or Valibot has a default or a transform. */
export function listFillers(schema: StandardSchema): string[] {
  const paths: string[] = [];
  const parents = new Set<unknown>();
  let parts = 0;
  function visit(part: unknown, path: string): void {
    if (typeof part !== "object" || part === null || parents.has(part)) return;
    if (++parts > maxParts || parents.size > maxDepth) return;
    // Zod 4 has a part's definition in `_zod`, Zod 3 in `_def`, and Valibot in the part itself.
    const { _zod, _def, "~standard": standard } = objectOrEmpty(part);
    const definition = objectOrEmpty(objectOrEmpty(_zod).def ?? (standard && _def) ?? part);
    parents.add(part);
    for (const key of Object.keys(definition)) {
      if (isFiller(definition, key)) paths.push(`${path}.${key}`);
      else if (!/^(~|_cached)/.test(key)) visit(unfold(definition, key), `${path}.${key}`);
    }
    parents.delete(part);
  }
  if (/^(zod|valibot)$/.test(`${objectOrEmpty(schema["~standard"]).vendor}`)) visit(schema, "");
  return paths;
}

function isFiller(definition: Definition, key: string): boolean {
  // In a list of fields, any key is a field's name, and no value is a string.
  if (typeof (definition.type ?? definition.typeName ?? definition.check) !== "string")
    return false;
  // Reading Zod's default would call the application's function.
  if (key === "defaultValue") return true;
  const names = /^(default|fallback|catchValue|transform|tx|operation)$/;
  return names.test(key) && definition[key] !== undefined;
}

function unfold(definition: Definition, key: string): unknown {
  try {
    const value = definition[key];
    const isFolded = (key === "shape" || key === "getter") && !definition.async;
    return isFolded && typeof value === "function" ? value() : value;
  } catch {
    // The content of this lazy schema depends on its input.
    return undefined;
  }
}
