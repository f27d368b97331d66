import type { NodeConfig } from "../types/node-options.ts";
import type { ResolvedDependencies } from "./dependencies.ts";

/** A node's options, and those of its injected dependencies that a module uses. */
export interface Settings<Name extends keyof ResolvedDependencies> {
  readonly config: NodeConfig;
  readonly dependencies: Pick<ResolvedDependencies, Name>;
}
