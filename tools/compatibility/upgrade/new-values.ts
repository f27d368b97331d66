import { expect } from "vitest";
import type { ReleaseProcess } from "./release-process.ts";

const instant = "Instant 1970-01-01T00:00:00.000000001Z";
const patient = { timeoutMs: 60_000 };

/** Both releases send and read Temporal values and `Float16Array`s, whichever of them leads. */
export async function expectNewValues(callers: readonly ReleaseProcess[]): Promise<void> {
  for (const caller of callers) {
    await caller.call("sendNewValue", patient);
    await caller.call("storeNewValue", patient);
    expect(await caller.call("getNote")).toBe(instant);
    expect(await caller.call("getNewValue", "instant", patient)).toBe(instant);
    expect(await caller.call("getNewValue", "halves", patient)).toBe("Float16Array 1.5");
  }
}
