import type { CallOptions, QueryOptions } from "./call-options.js";

/**
 * Anything that can propose commands and run queries: a node, a client or a session.
 * @typeParam Options - The options that `propose` accepts.
 */
export interface Replicated<Options extends CallOptions = CallOptions> {
  propose(command: Uint8Array, options?: Options): Promise<Uint8Array>;
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
}
