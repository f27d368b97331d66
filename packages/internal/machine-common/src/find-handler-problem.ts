import { formatValue, isStandardSchema, objectOrEmpty } from "@octopii/common";
import { listOptionalDefaults } from "./list-optional-defaults.ts";

/**
 * Describes the mistake in a handler's object form, or returns null. The caller checks
 * `run`. A misspelled or undefined `access` is a mistake, because it would leave a command open.
 * @param otherKeys - Further properties that the handler may have.
 */
export function findHandlerProblem(
  path: string,
  handler: unknown,
  kind: "commands" | "queries",
  otherKeys: readonly string[] = [],
): string | null {
  const { input, access, allowMissingFiles } = objectOrEmpty(handler);
  if (kind === "queries" && access !== undefined) return `${path} is a query, so it has no access`;
  if (kind === "queries" && allowMissingFiles !== undefined)
    return `${path} is a query, so it has no allowMissingFiles`;
  if (typeof handler === "function") return null;
  const needsInput = !access && allowMissingFiles === undefined;
  if ((input !== undefined || needsInput) && !isStandardSchema(input))
    return `${path} must be a function, or { input, run } with a Standard Schema as input`;
  for (const [key, value] of Object.entries(handler as object)) {
    if (key === "access" && !["read-write", "admin", "internal"].includes(value))
      return `${path}.access must be read-write, admin or internal, got ${formatValue(value)}`;
    if (key === "allowMissingFiles" && typeof value !== "boolean")
      return `${path}.allowMissingFiles must be a boolean, got ${formatValue(value)}`;
    if (!["input", "run", "access", "allowMissingFiles", ...otherKeys].includes(key))
      return `${path}.${key} is not one of input, run, access, allowMissingFiles`;
  }
  return kind === "commands" ? findDefaultProblem(path, input) : null;
}

/** A patch that leaves such a field out would silently reset the stored value to the default. */
function findDefaultProblem(path: string, input: unknown): string | null {
  const fields = listOptionalDefaults(input);
  if (fields.length === 0) return null;
  return `${path}.input has optional fields that still get their defaults, as after Zod's partial(): ${fields.slice(0, 10).join(", ")}. A call that omits one would overwrite the stored value. Declare each again without its default, as in .partial().extend({ isPublic: z.boolean().optional() }). If the default is intended, make .default() the field's last call`;
}
