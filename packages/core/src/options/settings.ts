import type { NodeConfig } from "../types/node-options.js";
import type { ResolvedDependencies } from "./dependencies.js";

/** A node's options, and those of its injected dependencies that a module uses. */
export interface Settings<Name extends keyof ResolvedDependencies> {
  readonly config: NodeConfig;
  readonly dependencies: Pick<ResolvedDependencies, Name>;
}
