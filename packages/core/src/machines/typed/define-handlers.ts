import { checkArgument, createArgumentError, type Rule, rule } from "@octopii/common";
import type { Access, StandardSchema } from "@octopii/interfaces";
import {
  allowPatches,
  findHandlerProblem,
  findInheritedDefault,
  validateInput,
} from "@octopii/machine-common";
import { CoreError, isCoreError } from "../../types/errors.ts";
import type { CheckAccess } from "../../types/executor-hooks.ts";
import type { Handler } from "./run-handler.ts";

export interface DefinedHandler {
  /** Includes the schema, which is the application's code and needs the same guards. */
  readonly run: Handler;
  readonly access?: Access | undefined;
  readonly allowMissingFiles?: boolean | undefined;
}

/** Async functions and generators have other constructors, such as `AsyncFunction`. */
export const aHandler: Rule = rule(
  "a synchronous function",
  (value) => value?.constructor?.name === "Function",
);

/** @throws {TypeError} unless each handler is a function or an object with `run`. */
export function defineHandlers(
  kind: "commands" | "queries",
  handlers: object,
): Record<string, DefinedHandler> {
  const caller = "defineStateMachine()";
  const defined = Object.entries(handlers).map(([name, handler]) => {
    const problem = findHandlerProblem(`${kind}.${name}`, handler, kind);
    if (problem !== null) throw createArgumentError(caller, problem);
    const { input, access, allowMissingFiles, run }: DefinedHandler & { input?: StandardSchema } =
      typeof handler === "function" ? { run: handler } : handler;
    checkArgument(caller, name, run, aHandler);
    if (input === undefined) return [name, { run, access, allowMissingFiles }];
    const subject = `${kind === "commands" ? "Command" : "Query"} ${name}`;
    const validateAndRun: Handler = (state, value) =>
      run(state, validateInput(subject, input, value, CoreError) as never);
    return [name, { run: validateAndRun, access, allowMissingFiles }];
  });
  const inherited = kind === "commands" ? findInheritedDefault(handlers) : null;
  if (inherited !== null) throw createArgumentError(caller, inherited);
  return Object.fromEntries(defined);
}

/**
 * Returns the denial of a command, if any. It becomes the command's result, so that a resent
 * command has a known outcome too. Other errors are thrown, because the caller may retry them.
 */
export function findDenial(name: string, access: Access, check: CheckAccess): CoreError | null {
  allowPatches();
  try {
    check(name, access);
    return null;
  } catch (error) {
    if (!isCoreError(error, "OCTOPII_PERMISSION_DENIED")) throw error;
    const { code, message, details } = error;
    return new CoreError(code, `Command ${name} did not run. ${message}`, { details });
  }
}
