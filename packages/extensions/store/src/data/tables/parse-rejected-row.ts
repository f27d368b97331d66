import { hasFields, objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import { getDefinition, unfold } from "./describe-structure.ts";

// A stricter rule or a new required field makes a schema reject old rows, whose other fields still
// have defaults. Standard Schema has no output for such a row, so each library needs its own way.

/**
 * Returns a rejected row with the defaults of its fields, or undefined if the library cannot tell.
 * It lacks what a transform of a rejected object would add. The schema may change `row`.
 */
export function parseRejectedRow(schema: StandardSchema, row: unknown): unknown {
  const { vendor } = objectOrEmpty(schema["~standard"]);
  const { _zod, _def, json } = objectOrEmpty(schema);
  if (vendor === "arktype") return addArkTypeDefaults(json, row);
  if (vendor === "zod" && _zod === undefined && _def !== undefined)
    return addZod3Defaults(schema, row);
  // Zod 4's parser and Valibot's result have the output so far, beside the issues.
  const parser = _zod as { run(payload: object, context: object): unknown } | undefined;
  const result = parser
    ? parser.run({ value: row, issues: [] }, { async: false })
    : schema["~standard"].validate(row);
  return objectOrEmpty(result).value;
}

function addZod3Defaults(schema: unknown, value: unknown): unknown {
  const result = objectOrEmpty((schema as StandardSchema)["~standard"].validate(value));
  if (result.issues === undefined) return result.value;
  if (!hasFields(value)) return value;
  const definition = getDefinition(schema);
  const { innerType, schema: refined, in: piped, type: item, typeName } = definition;
  const inner = innerType ?? refined ?? piped ?? unfold(definition, "getter");
  if (inner !== undefined) return addZod3Defaults(inner, value);
  if (Array.isArray(value))
    return typeName === "ZodArray" ? value.map((one) => addZod3Defaults(item, one)) : value;
  const fields = Object.entries(objectOrEmpty(unfold(definition, "shape")));
  return Object.fromEntries(fields.map(([key, one]) => [key, addZod3Defaults(one, value[key])]));
}

/** ArkType shows only primitive defaults. Its text for a function or a bigint is ambiguous. */
function addArkTypeDefaults(json: unknown, value: unknown): unknown {
  if (!hasFields(value)) return value;
  const { morphs, sequence, required = [], optional = [] } = objectOrEmpty(json);
  if (Array.isArray(morphs)) return addArkTypeDefaults(morphs[0], value);
  if (Array.isArray(value)) return value.map((item) => addArkTypeDefaults(sequence, item));
  const fields = [required, optional].flat().map((part) => {
    const { key, value: type, default: fallback } = objectOrEmpty(part);
    const field = value[key as string];
    if (field !== undefined) return [key, addArkTypeDefaults(type, field)];
    const isExact = !/^(\$|-?\d+n$|undefined$)/.test(String(fallback));
    return [key, isExact && objectOrEmpty(type).morphs === undefined ? fallback : undefined];
  });
  return Object.fromEntries(fields);
}
