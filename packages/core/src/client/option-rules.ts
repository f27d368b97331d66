import { anything, between, integer, type Rules } from "@octopii/common";
import { maxCallTimeoutMs } from "../protocol/retry.ts";
import type { ClientOptions } from "./client-options.ts";

/** The rules for the options that `createClient` and `connect` share. */
export const clientOptionRules: Rules<ClientOptions> = {
  addresses: anything,
  requestTimeoutMs: between(0, Number.MAX_SAFE_INTEGER),
  connectTimeoutMs: between(1, maxCallTimeoutMs),
  maxEntryBytes: integer(1),
};
