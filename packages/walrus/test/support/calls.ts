/** Waits enough event loop turns for in-memory work to finish. */
export async function rest(turns = 200): Promise<void> {
  for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
}

/** Tracks the outcome of a call: its result, its error code or message, or `null` while pending. */
export function follow(call: Promise<unknown>): { outcome: unknown } {
  const followed: { outcome: unknown } = { outcome: null };
  call.then(
    (value) => {
      followed.outcome = value;
    },
    (error: { code?: unknown; message: string }) => {
      followed.outcome = typeof error.code === "string" ? error.code : error.message;
    },
  );
  return followed;
}
