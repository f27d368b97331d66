import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { getErrorMessage } from "@octopii/common";
import { inputError, oneLine } from "../errors.js";
import { findLoader } from "./app.js";
import type { DevClusterOptions } from "./cluster.js";

type Interceptor = NonNullable<DevClusterOptions["intercept"]>;

/**
 * Imports the function `intercept` from the module that `--intercept` names.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if the module does not load, or lacks that export.
 */
export async function loadInterceptor(path: string): Promise<Interceptor> {
  const remedy = 'Give --intercept a module that exports the function "intercept".';
  const loader = findLoader(resolve(path), remedy);
  let exported: { readonly intercept?: Interceptor };
  try {
    if (loader !== null) await import(loader);
    exported = await import(pathToFileURL(path).href);
  } catch (cause) {
    const reason = oneLine(getErrorMessage(cause));
    throw inputError(`Cannot load ${path}: ${reason}. ${remedy}`, { cause });
  }
  if (typeof exported.intercept !== "function") throw inputError(`Cannot use ${path}. ${remedy}`);
  return exported.intercept;
}
