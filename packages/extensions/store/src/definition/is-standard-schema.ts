import { isObject } from "@octopii/common";

/** Whether `value` implements Standard Schema. Some libraries' schemas are functions. */
export function isStandardSchema(value: unknown): boolean {
  if (!isObject(value)) return false;
  const standard = value["~standard"];
  return isObject(standard) && typeof standard.validate === "function";
}
