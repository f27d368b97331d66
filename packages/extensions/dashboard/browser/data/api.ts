import type { DataReads, DataWrites, RowQuery, ShownPage } from "../../src/index.ts";
import { getMessage } from "../shared/format.ts";
import { locate, type Polled, usePoll } from "../shared/use-poll.ts";

type Api = DataReads & DataWrites;
type Input<Name extends keyof Api> = Parameters<Api[Name]>[0];
export type Output<Name extends keyof Api> = Awaited<ReturnType<Api[Name]>>;

/** An error that the server has sent, as opposed to a lost response. */
class ServerError extends Error {}

async function post<Name extends keyof Api>(
  name: Name,
  input: Input<Name>,
  signal: AbortSignal | null,
): Promise<Output<Name>> {
  const response = await fetch(locate(`api/${name}`), {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(input),
    signal,
  });
  if (response.ok) return response.json();
  // The server's own errors have a 4xx status. Any other comes from a proxy.
  throw new (response.status < 500 ? ServerError : Error)(await response.text());
}

export const read = <Name extends keyof DataReads>(
  name: Name,
  input: Input<Name>,
  signal: AbortSignal,
): Promise<Output<Name>> => post(name, input, signal);

export async function write<Name extends keyof DataWrites>(
  name: Name,
  input: Input<Name>,
): Promise<void> {
  try {
    await post(name, input, null);
  } catch (cause) {
    if (cause instanceof ServerError) throw cause;
    const message = `No response arrived (${getMessage(cause)}). The change may have been applied, so check before you repeat it.`;
    throw new Error(message, { cause });
  }
}

/** Repeats a read while the component is shown. */
export function useRead<Name extends keyof DataReads>(
  name: Name,
  input: Input<Name>,
  intervalMs = 1_000,
): Polled<Output<Name>> {
  const load = (signal: AbortSignal) => read(name, input, signal);
  return usePoll(JSON.stringify([name, input]), load, () => intervalMs);
}

/**
 * Follows a page of rows, and a large one less often. It polls, because a stream would keep one of
 * the six connections that a browser shares among all its windows.
 */
export function useRows(query: RowQuery): Polled<ShownPage> {
  const load = (signal: AbortSignal) => read("rows", query, signal);
  const getIntervalMs = (page?: ShownPage) =>
    page === undefined ? 2_000 : 500 + JSON.stringify(page).length / 200;
  return usePoll(JSON.stringify(query), load, getIntervalMs);
}
