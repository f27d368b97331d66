import type { ClientDependencies } from "@octopii/core/client";
import type { ModuleDefinition } from "../../definition/definition.ts";
import type { Store } from "../../definition/store.ts";
import type { ConnectOptions } from "./connect-options.ts";
import { checkRuntime } from "./io/check-runtime.ts";
import { openConnection } from "./link.ts";

/**
 * Creates a client of a store. It needs only the definition's type: `connect<typeof shop>(...)`.
 * It loads its certificates and connects on the first call, and fails over between `addresses`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if an option is invalid.
 */
export function connect<D extends ModuleDefinition>(
  options: ConnectOptions &
    (D extends { readonly version: infer V }
      ? 1 extends V
        ? { version?: V | "any" }
        : { version: V | "any" }
      : unknown),
  dependencies: Partial<ClientDependencies> = {},
): Store<D> {
  checkRuntime();
  return openConnection(options, dependencies).store as Store<D>;
}
