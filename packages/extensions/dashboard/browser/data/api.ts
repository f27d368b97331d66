import type { DataReads, DataWrites, RowQuery, ShownPage } from "../../src/index.js";
import { locate, type Polled, usePoll } from "../shared/use-poll.js";

type Api = DataReads & DataWrites;
type Input<Name extends keyof Api> = Parameters<Api[Name]>[0];
export type Output<Name extends keyof Api> = Awaited<ReturnType<Api[Name]>>;

export async function call<Name extends keyof Api>(
  name: Name,
  input: Input<Name>,
  signal: AbortSignal | null = null,
): Promise<Output<Name>> {
  const response = await fetch(locate(`api/${name}`), {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(input),
    signal,
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** Repeats a read while the component is shown. */
export function useRead<Name extends keyof DataReads>(
  name: Name,
  input: Input<Name>,
  intervalMs = 1_000,
): Polled<Output<Name>> {
  const load = (signal: AbortSignal) => call(name, input, signal);
  return usePoll(JSON.stringify([name, input]), load, () => intervalMs);
}

/**
 * Follows a page of rows, and a large one less often. It polls, because a stream would keep one of
 * the six connections that a browser shares among all its windows.
 */
export function useRows(query: RowQuery): Polled<ShownPage> {
  const load = (signal: AbortSignal) => call("rows", query, signal);
  const getIntervalMs = (page?: ShownPage) =>
    page === undefined ? 2_000 : 500 + JSON.stringify(page).length / 200;
  return usePoll(JSON.stringify(query), load, getIntervalMs);
}
