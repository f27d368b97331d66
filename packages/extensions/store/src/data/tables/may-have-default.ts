import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import type { FilledRow } from "./defaults.ts";
import { getDefinition, unfold } from "./describe-structure.ts";

// JSON Schema does not show every way to fill a field: it hides `catch`, `preprocess` and any other
// function. This file therefore reads the structure of each library that it knows, and accepts only
// the parts that are known to add nothing. A wrong rejection makes a lookup wait for a backfill,
// but a wrong acceptance would make it miss rows. The default null is accepted, because it moves
// no entry of an index. So is a refinement, because the libraries give it no output.

/** The names that lead to a field. "[]" stands for the items of an array. */
type Path = readonly string[];

/** The properties of a part of a schema that this file reads. Each library has some of them. */
interface Part {
  readonly type: string;
  readonly _zod: { readonly def: Part };
  readonly checks?: readonly Part[];
  readonly check?: string;
  readonly coerce?: boolean;
  readonly shape: Readonly<Record<string, Part>>;
  readonly catchall?: Part;
  readonly element: Part;
  readonly innerType: Part;
  readonly defaultValue?: unknown;
  readonly options: readonly Part[];
  readonly kind?: string;
  readonly pipe?: readonly [Part, ...Part[]];
  readonly entries: Readonly<Record<string, Part>>;
  readonly item: Part;
  readonly wrapped: Part;
  readonly default?: unknown;
  readonly fallback?: unknown;
}

/** These types reject a missing value before any function of the application runs. */
const scalar = /^(string|number|bigint|boolean|date|enum|picklist|literal|null)$/;
const answers = new WeakMap<StandardSchema, Map<string, boolean>>();

/** Whether a schema may fill an indexed field. False only for a shape that is known not to. */
export function mayHaveDefault(schema: StandardSchema, field: string): boolean {
  const known = answers.getOrInsertComputed(schema, () => new Map());
  return known.getOrInsertComputed(field, () => {
    const path = field.replace("[]", ".[]").split(".");
    const { vendor } = objectOrEmpty(schema["~standard"]);
    try {
      if (vendor === "zod" && !("_zod" in schema)) return !isPlainZod3(schema, path);
      if (vendor === "zod") return !isPlainZod(schema as never, path);
      if (vendor === "valibot") return !isPlainValibot(schema as never, path);
      return vendor !== "arktype" || !isPlainArkType(objectOrEmpty(schema).json, path);
    } catch {
      // This version of the library has another structure.
      return true;
    }
  });
}

/**
 * Whether a rejected row may lack the value of an indexed field, because the schema has stopped
 * before a transform, or its library cannot tell the defaults of such a row.
 */
export function hasUnknownValue(schema: StandardSchema, filled: FilledRow, field: string): boolean {
  if (filled.isValid || !mayHaveDefault(schema, field)) return false;
  // Another library's structure is unknown, so its output is all the evidence there is.
  const { vendor } = objectOrEmpty(schema["~standard"]);
  if (filled.output !== undefined && !/^(zod|valibot|arktype)$/.test(`${vendor}`)) return false;
  let value = filled.row;
  for (const name of field.replace("[]", "").split("."))
    if (value !== null) value = objectOrEmpty(value)[name];
  return value === undefined;
}

function isPlainZod3(part: unknown, path: Path): boolean {
  const definition = getDefinition(part);
  const { typeName, coerce, effect, schema, innerType, catchall, type: item } = definition;
  const type = `${typeName}`.slice("Zod".length).toLowerCase();
  const [name, ...rest] = path;
  if (scalar.test(type)) return !coerce;
  if (type === "effects")
    return objectOrEmpty(effect).type === "refinement" && isPlainZod3(schema, path);
  if (type === "array") return name === undefined || (name === "[]" && isPlainZod3(item, rest));
  if (type === "object") {
    const fields = objectOrEmpty(unfold(definition, "shape"));
    return name === undefined || isPlainZod3(fields[name] ?? catchall, rest);
  }
  if (/^(optional|nullable|readonly)$/.test(type)) return isPlainZod3(innerType, path);
  return /^(any|unknown|never)$/.test(type);
}

function isPlainZod({ _zod: { def } }: Part, path: Path): boolean {
  const { type, checks = [] } = def;
  if (scalar.test(type)) return !def.coerce;
  if (checks.some(({ _zod }) => _zod.def.check === "overwrite")) return false;
  const [name, ...rest] = path;
  if (type === "union") return def.options.every((option) => isPlainZod(option, path));
  if (type === "array")
    return name === undefined || (name === "[]" && isPlainZod(def.element, rest));
  if (type === "object") {
    const field = name === undefined ? undefined : (def.shape[name] ?? def.catchall);
    return field === undefined || isPlainZod(field, rest);
  }
  if (/^(optional|nullable|readonly)$/.test(type)) return isPlainZod(def.innerType, path);
  if (type === "default") return def.defaultValue === null && isPlainZod(def.innerType, path);
  return /^(any|unknown|never)$/.test(type);
}

function isPlainValibot(part: Part, path: Path): boolean {
  const { type, pipe } = part;
  if (part.fallback !== undefined || (part.default ?? null) !== null) return false;
  if (scalar.test(type)) return true;
  if (pipe !== undefined) {
    const [first, ...actions] = pipe;
    const isInert = (one: Part) =>
      /^(metadata|validation)$/.test(`${one.kind}`) || one.type === "readonly";
    return actions.every(isInert) && isPlainValibot(first, path);
  }
  const [name, ...rest] = path;
  if (/^(union|variant)$/.test(type)) return part.options.every((one) => isPlainValibot(one, path));
  if (type === "array")
    return name === undefined || (name === "[]" && isPlainValibot(part.item, rest));
  if (/^(loose_|strict_)?object$/.test(type)) {
    const field = name === undefined ? undefined : part.entries[name];
    return field === undefined || isPlainValibot(field, rest);
  }
  if (/^(optional|exact_optional|nullable|nullish)$/.test(type))
    return isPlainValibot(part.wrapped, path);
  return /^(any|unknown)$/.test(type);
}

const plainArkTypeKey =
  /^(domain|proto|unit|meta|undeclared|required|optional|sequence|predicate|(min|max|exact)Length)$/;

/** ArkType runs nothing for an absent key, so only its `default` and its parents can fill it. */
function isPlainArkType(json: unknown, path: Path): boolean {
  const [name, ...rest] = path;
  if (name === undefined) return true;
  // "$" starts a reference to another type.
  if (typeof json === "string") return !json.startsWith("$");
  if (Array.isArray(json)) return json.every((branch) => isPlainArkType(branch, path));
  // ArkType lists the steps of a type that has both a default and a refinement.
  const { morphs } = objectOrEmpty(json);
  if (Array.isArray(morphs)) return isPlainArkType(morphs, path);
  if (!Object.keys(json as object).every((key) => plainArkTypeKey.test(key))) return false;
  const { sequence, required = [], optional = [] } = objectOrEmpty(json);
  if (sequence !== undefined) return name === "[]" && isPlainArkType(sequence, rest);
  const fields = [required, optional].flat().map(objectOrEmpty);
  const field = fields.find(({ key }) => key === name);
  return !field || ((field.default ?? null) === null && isPlainArkType(field.value, rest));
}
