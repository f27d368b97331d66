import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";

// JSON Schema does not show every way to fill a field: it hides `catch`, `preprocess` and any other
// function. This file therefore reads the structure of each library that it knows, and accepts only
// the parts that are known to add nothing. A wrong rejection makes a lookup wait for a backfill,
// but a wrong acceptance would make it miss rows. The default null is accepted, because it moves
// no entry of an index.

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
      if (vendor === "zod") return !isPlainZod(schema as never, path);
      if (vendor === "valibot") return !isPlainValibot(schema as never, path);
      return vendor !== "arktype" || !isPlainArkType(objectOrEmpty(schema).json, path);
    } catch {
      // This version of the library has another structure.
      return true;
    }
  });
}

function isPlainZod({ _zod: { def } }: Part, path: Path): boolean {
  const { type, checks = [] } = def;
  if (scalar.test(type)) return !def.coerce;
  // A refinement can assign to its argument.
  if (!checks.every(({ _zod }) => /_length$|^length_/.test(`${_zod.def.check}`))) return false;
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
    const isInert = (one: Part) => one.kind === "metadata" || /length$|^readonly$/.test(one.type);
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
  /^(domain|proto|unit|meta|undeclared|required|optional|sequence|(min|max|exact)Length)$/;

/** ArkType runs nothing for an absent key, so only its `default` and its parents can fill it. */
function isPlainArkType(json: unknown, path: Path): boolean {
  const [name, ...rest] = path;
  if (name === undefined) return true;
  // "$" starts a reference to another type.
  if (typeof json === "string") return !json.startsWith("$");
  if (Array.isArray(json)) return json.every((branch) => isPlainArkType(branch, path));
  if (!Object.keys(json as object).every((key) => plainArkTypeKey.test(key))) return false;
  const { sequence, required = [], optional = [] } = objectOrEmpty(json);
  if (sequence !== undefined) return name === "[]" && isPlainArkType(sequence, rest);
  const fields = [required, optional].flat().map(objectOrEmpty);
  const field = fields.find(({ key }) => key === name);
  return !field || ((field.default ?? null) === null && isPlainArkType(field.value, rest));
}
