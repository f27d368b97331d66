import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";

// JSON Schema omits functions and the content of a Map, so this file reads a library's own
// structure. It leaves out the source of functions and the values of defaults, because those can
// differ between the bundles and the processes of the same code.

/** What can be known about a schema without running it. */
export interface Structure {
  readonly text: string;
  /** Whether an edit could change the schema's output, and leave `text` as it is. */
  readonly hasFunction: boolean;
}

type Definition = Readonly<Record<string, unknown>>;

/**
 * A lazy schema or a getter may build another schema on each call, without end. The walk is
 * breadth-first, so it reaches that schema's neighbors before these limits stop it.
 */
const maxParts = 10_000;
const maxPathLength = 2_000;

/** Messages, the libraries' own functions, and the caches that Zod fills at the first use. */
const ignoredKey = /^(~|_cached|(error|errorMap|message|description|when|reference)$)/;
/** The types of the parts that run a function of the application, which they may not show. */
const functionType = /^(custom|guard|\w*check\w*|raw_transform|\w+_item)$/;

/** Returns undefined for a library other than Zod, Valibot and ArkType. */
export function describeStructure(schema: StandardSchema): Structure | undefined {
  const { vendor } = objectOrEmpty(schema["~standard"]);
  const { json, kind } = objectOrEmpty(schema);
  if (vendor === "arktype" && json !== undefined) return describeArkType(json);
  const isZod = vendor === "zod" && getDefinition(schema) !== objectOrEmpty(schema);
  return isZod || (vendor === "valibot" && kind === "schema") ? describeParts(schema) : undefined;
}

/** ArkType writes a function as `$` and a name, which depends on the order of the imports. */
function describeArkType(json: unknown): Structure {
  let hasFunction = false;
  const text = JSON.stringify(json, (key, value) => {
    if (key === "default") return true;
    if (key === "key" || typeof value !== "string" || !value.startsWith("$")) return value;
    hasFunction = true;
    return "$";
  });
  return { text, hasFunction };
}

/** Each part is read once, so another use of it is listed as a reference to the first. */
function describeParts(schema: StandardSchema): Structure {
  const lines: string[] = [];
  const paths = new Map<unknown, string>([[schema, ""]]);
  let hasFunction = false;
  function add(part: unknown, path: string): void {
    if (typeof part === "function") lines.push(path);
    else if (typeof part !== "object" || part === null || part instanceof RegExp)
      lines.push(`${path}:${String(part)}`);
    else if (paths.has(part)) lines.push(`${path}=${paths.get(part)}`);
    else if (paths.size < maxParts && path.length <= maxPathLength) paths.set(part, path);
    else hasFunction = true;
  }
  for (const [part, path] of paths) {
    const definition = getDefinition(part);
    hasFunction ||= [definition.type, definition.check].some(isFunctionType);
    for (const key of Object.keys(definition)) {
      // Zod 3 keeps a date's bound as a number, which may be the time at which the process started.
      if (ignoredKey.test(key) || (key === "checks" && definition.typeName === "ZodDate")) continue;
      if (isDefault(definition, key)) lines.push(`${path}.${key}`);
      else if (key === "shape" || key === "entries") {
        // The application names its fields, so these keys must not be read as the library's.
        const fields = objectOrEmpty(unfold(definition, key));
        for (const name of Object.keys(fields)) add(unfold(fields, name), `${path}.${name}`);
      } else {
        // Valibot has a `requirement` for its own checks too, and Zod 3 a function for its fields.
        hasFunction ||= key !== "requirement" && typeof definition[key] === "function";
        add(unfold(definition, key), `${path}.${key}`);
      }
    }
  }
  return { text: lines.join("\n"), hasFunction };
}

const isFunctionType = (type: unknown): boolean =>
  typeof type === "string" && functionType.test(type);

/** Zod 4 has a part's definition in `_zod`, Zod 3 in `_def`, and Valibot in the part itself. */
export function getDefinition(part: unknown): Definition {
  const { _zod, _def } = objectOrEmpty(part);
  return objectOrEmpty(objectOrEmpty(_zod).def ?? _def ?? part);
}

/** Zod 4's default is a getter, so reading it would call the application's function. */
const isDefault = (definition: Definition, key: string): boolean =>
  key === "defaultValue" || (/^(default|fallback)$/.test(key) && definition[key] !== undefined);

/** Reads a property, and calls it if it holds Zod 3's fields or a lazy schema's content. */
export function unfold(definition: Definition, key: string): unknown {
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
