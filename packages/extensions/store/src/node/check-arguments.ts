import { anObject, checkArgument } from "@octopii/common";
import { aDefinition } from "../definition/rules.ts";
import { checkRuntime } from "../remote/client/io/check-runtime.ts";

/** Checks the runtime, and the arguments that all functions that create a node have. */
export function checkNodeArguments(
  call: string,
  definition: unknown,
  options: unknown,
  dependencies: unknown,
): void {
  checkRuntime();
  checkArgument(call, "definition", definition, aDefinition);
  checkArgument(call, "options", options, anObject);
  checkArgument(call, "dependencies", dependencies, anObject);
}
