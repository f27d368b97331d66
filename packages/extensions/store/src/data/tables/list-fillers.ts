import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";

// JSON Schema omits transforms and the content of a Map, and Zod 3 and lazy schemas keep their
// fields in a function. This file therefore walks a schema's own structure. It lists no values and
// no source, because those can differ between the processes and bundles of the same code.

type Definition = Readonly<Record<string, unknown>>;

/**
 * A lazy schema or a getter may build another schema on each call, without end. The walk is
 * breadth-first, so it reaches that schema's neighbors before these limits stop it.
 */
const maxParts = 10_000;
const maxPathLength = 2_000;

/** Zod fills these properties at a schema's first use, so they differ between processes. */
export const cacheKeys: readonly string[] = ["_cached", "_cachedInner"];

/**
 * Returns the paths at which a schema of Zod or Valibot has a default or a transform. Each part is
 * read once, so another use of it is listed as a reference to the first.
 */
export function listFillers(schema: StandardSchema): string[] {
  const { vendor } = objectOrEmpty(schema["~standard"]);
  if (vendor !== "zod" && vendor !== "valibot") return [];
  const fillers: string[] = [];
  const references: string[] = [];
  const paths = new Map<unknown, string>([[schema, ""]]);
  function enqueue(part: unknown, path: string): void {
    if (typeof part !== "object" || part === null || path.length > maxPathLength) return;
    if (paths.has(part)) references.push(`${path}=${paths.get(part)}`);
    else if (paths.size < maxParts) paths.set(part, path);
  }
  for (const [part, path] of paths) {
    const definition = getDefinition(part);
    for (const key of Object.keys(definition)) {
      if (key === "~standard" || cacheKeys.includes(key)) continue;
      if (isFiller(definition, key)) fillers.push(`${path}.${key}`);
      else if (key === "shape" || key === "entries") {
        // The application names its fields, so these keys must not be read as the library's.
        const fields = objectOrEmpty(unfold(definition, key));
        for (const name of Object.keys(fields)) enqueue(unfold(fields, name), `${path}.${name}`);
      } else enqueue(unfold(definition, key), `${path}.${key}`);
    }
  }
  return fillers.length > 0 ? [...fillers, ...references] : [];
}

/** Zod 4 has a part's definition in `_zod`, Zod 3 in `_def`, and Valibot in the part itself. */
function getDefinition(part: unknown): Definition {
  const { _zod, _def } = objectOrEmpty(part);
  return objectOrEmpty(objectOrEmpty(_zod).def ?? _def ?? part);
}

function isFiller(definition: Definition, key: string): boolean {
  // Zod 4's default is a getter, so reading it would call the application's function.
  if (key === "defaultValue") return true;
  const names = /^(default|fallback|catchValue|transform|tx|operation)$/;
  return names.test(key) && definition[key] !== undefined;
}

/** Reads a property, and calls it if it holds Zod 3's fields or a lazy schema's content. */
function unfold(definition: Definition, key: string): unknown {
  try {
    const value = definition[key];
    // An asynchronous getter could reject, and nothing here would handle that.
    const isFolded = (key === "shape" || key === "getter") && !definition.async;
    return isFolded && typeof value === "function" ? value() : value;
  } catch {
    // Valibot passes the input to a lazy schema, which may throw without one. It is still valid.
    return undefined;
  }
}
