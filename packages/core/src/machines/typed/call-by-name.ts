import type { CallOptions, Replicated } from "../../types/call-options.ts";
import { decodeResult, encodeCall, type HandlerNames } from "./call-codec.ts";
import { omitKey, type TypedCommandOptions } from "./command-options.ts";

/** Returns the names of a typed machine's commands and queries, on the serving node. */
export async function listHandlers(
  target: Replicated,
  options?: CallOptions,
): Promise<{ readonly commands: readonly string[]; readonly queries: readonly string[] }> {
  const request = encodeCall({ name: null, input: null, release: null });
  return decodeResult(await target.query(request, options)) as HandlerNames;
}

/**
 * Calls a command or a query of a typed machine without its definition, as `octopii call` does.
 * The call states no release, so it runs on the code of the node that serves it.
 * @throws {CoreError} `UNKNOWN_NAME` if that code has no such handler, or any error of the call.
 */
export async function callByName(
  target: Replicated,
  name: string,
  input: unknown,
  given: TypedCommandOptions = {},
): Promise<unknown> {
  const { idempotencyKey: key, ...options } = given;
  const proposeOptions = omitKey(name, given);
  const { queries } = await listHandlers(target, options);
  const call = { name, input, release: null };
  if (queries.includes(name)) return decodeResult(await target.query(encodeCall(call), options));
  return decodeResult(await target.propose(encodeCall({ ...call, key }), proposeOptions));
}
