import { checkArgument, rule } from "@octopii/common";
import type { SessionCallOptions } from "../../protocol/session-call.ts";

/** Options of a typed command. */
export interface TypedCommandOptions extends SessionCallOptions {
  /**
   * Makes the command run once, although several processes may call it. For 24 hours, a call with
   * the same key receives the result or the rejection of the first one. Any other error leaves the
   * key unused. With another command or input, the call fails with `IDEMPOTENCY_KEY_REUSED`.
   *
   * It has 1 to 256 characters. All callers and commands share the keys, so prefix a key that a
   * user has chosen with that user's ID. See also the definition's option `idempotency`.
   *
   * Keys survive migrations, and are in snapshots and backups. After a purge, a key still keeps its
   * command from running again, but returns no result.
   */
  readonly idempotencyKey?: string | undefined;
}

const maxKeyChars = 256;
/** Encoding replaces a lone surrogate, which would make different keys equal. */
const aKey = rule(
  `a well-formed string of 1 to ${maxKeyChars} characters`,
  (key) => typeof key === "string" && key.length <= maxKeyChars && /^\P{Surrogate}+$/u.test(key),
);

/**
 * Returns the options for `propose`. The key itself travels in the command's bytes, where a wrapper
 * cannot lose it.
 * @throws {TypeError} if the key is invalid.
 */
export function omitKey(
  name: string,
  { idempotencyKey, ...rest }: TypedCommandOptions,
): SessionCallOptions {
  if (idempotencyKey !== undefined)
    checkArgument(`${name}()`, "options.idempotencyKey", idempotencyKey, aKey);
  return rest;
}
