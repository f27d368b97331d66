import { objectOrEmpty } from "@octopii/common";
import { hasFields } from "@octopii/machine-common";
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
  const { _zod, _def } = objectOrEmpty(schema);
  if (vendor === "arktype") return addArkTypeDefaults(schema, row);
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

/** An ArkType type is a node of its own syntax tree, whose children are in `inner`. */
function addArkTypeDefaults(node: unknown, value: unknown): unknown {
  if (!hasFields(value)) return value;
  const getInner = (part: unknown) => objectOrEmpty(objectOrEmpty(part).inner);
  const { morphs, branches, structure } = getInner(node);
  if (Array.isArray(morphs)) return addArkTypeDefaults(morphs[0], value);
  if (Array.isArray(branches)) {
    // A rejected value fits no branch, so its own is known only if there is no choice.
    const objects = branches.filter((one) => getInner(one).structure ?? getInner(one).morphs);
    return objects.length === 1 ? addArkTypeDefaults(objects[0], value) : value;
  }
  const { sequence, required = [], optional = [] } = getInner(structure);
  if (Array.isArray(value))
    return value.map((item) => addArkTypeDefaults(getInner(sequence).variadic, item));
  const fields = [required, optional].flat().map((part) => {
    const { key, value: type, default: fallback } = getInner(part);
    const field = value[key as string];
    if (field !== undefined || fallback === undefined)
      return [key, addArkTypeDefaults(type, field)];
    const input = typeof fallback === "function" ? fallback() : fallback;
    return [key, objectOrEmpty((type as StandardSchema)["~standard"].validate(input)).value];
  });
  return Object.fromEntries(fields);
}
