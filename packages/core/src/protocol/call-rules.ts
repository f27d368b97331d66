import { anything, aSignal, boolean, oneOf, type Rules } from "@octopii/common";
import type { QueryOptions } from "../types/call-options.ts";

/** The options that every call accepts. */
export const callRules: Rules<QueryOptions> = {
  signal: aSignal,
  timeoutMs: anything,
  consistency: oneOf("linearizable", "lease", "stale"),
  retry: boolean,
  stateMachine: anything,
};
