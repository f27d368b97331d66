import { expect, it } from "vitest";
import { RetryState } from "../../src/protocol/retry.ts";
import { CoreError } from "../../src/types/errors.ts";

// Sessions deduplicate the simulator's commands, so it cannot notice a wrong retry of other calls.
it.each([
  { isIdempotent: false, outcome: "failed", isRetried: true },
  { isIdempotent: false, outcome: "unknown", isRetried: false },
  { isIdempotent: true, outcome: "unknown", isRetried: true },
] as const)("retries only a call that cannot take effect twice: %j", (given) => {
  const error = new CoreError("OCTOPII_UNAVAILABLE", "No leader.", { outcome: given.outcome });
  const delayMs = new RetryState(given.isIdempotent).recordFailure(error);
  expect(delayMs !== null).toBe(given.isRetried);
});
