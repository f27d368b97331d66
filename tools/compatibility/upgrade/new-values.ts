// Temporal values and `Float16Array`s need cluster version 3.
import { expect } from "vitest";
import type { ReleaseProcess } from "./release-process.ts";

const instant = "Instant 1970-01-01T00:00:00.000000001Z";
const short = { timeoutMs: 2_000 };
const patient = { timeoutMs: 60_000 };

/** On a busy machine, a deadline can pass before any attempt has ended, so this tries again. */
async function expectWait(call: () => Promise<unknown>, cause: RegExp): Promise<void> {
  let message = "";
  for (let left = 10; left > 0 && !cause.test(message); left--) {
    const outcome = call();
    await expect(outcome).rejects.toThrow();
    message = String(await outcome.catch(String));
  }
  expect(message).toMatch(cause);
}

/** A caller of the new release does not send such an input to any leader. */
export async function expectInputWaits(callers: readonly ReleaseProcess[]): Promise<void> {
  await Promise.all(
    callers.map((caller) =>
      expectWait(() => caller.call("sendNewValue", short), /cluster version 3.*older release/),
    ),
  );
}

/** A leader of the new release logs no such value that a handler has created, for any caller. */
export async function expectHandlersWait(callers: readonly ReleaseProcess[]): Promise<void> {
  const calls = [
    ["storeNewValue", short],
    ["getNewValue", "halves", short],
    ["getNewValue", "instant", { ...short, idempotencyKey: "new value" }],
  ] as const;
  await Promise.all(
    callers.map(async (caller) => {
      for (const [operation, ...args] of calls)
        await expectWait(() => caller.call(operation, ...args), /older release of Octopii: 2, 3/);
      expect(await caller.call("getNote")).toBeNull();
    }),
  );
}

/** Once the cluster has the version, a new client reads such values, and an old one gets errors. */
export async function expectOnlyNewClientReads(
  oldClient: ReleaseProcess,
  newClient: ReleaseProcess,
): Promise<void> {
  const keyed = { ...patient, idempotencyKey: "new value" };
  await newClient.call("sendNewValue", patient);
  expect(await newClient.call("getNote")).toBe(instant);
  expect(await newClient.call("getNewValue", "instant", keyed)).toBe(instant);
  expect(await newClient.call("getNewValue", "halves", patient)).toBe("Float16Array 1.5");
  const refusal = /CBOR tag \d+ is unsupported/;
  await expect(oldClient.call("getNote")).rejects.toThrow(refusal);
  await expect(oldClient.call("getNewValue", "instant", keyed)).rejects.toThrow(refusal);
  await expect(oldClient.call("getNewValue", "halves", patient)).rejects.toThrow(refusal);
}
