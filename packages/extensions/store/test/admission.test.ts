import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { Admission, type Waiter } from "../src/execution/requests/admission.ts";

it("does not count a stall when it estimates the speed of a flow", () => {
  const time = createManualTime();
  const admission = new Admission(time, new AbortController().signal);
  const add = (calls: number): Waiter => {
    const waiter = { flow: "a", queuedAt: 0, timeoutMs: 10_000, calls, refuse: () => undefined };
    admission.add(waiter);
    return waiter;
  };
  const running = add(100);
  const short = add(100);
  const long = add(10_000);
  time.advance(1_000);
  // At 10 calls in 50 ms, `short` ends in a second. Counting the stall would make that 20 seconds.
  admission.advance(running, 90);
  time.advance(50);
  expect(short.isAdmitted).toBe(true);
  expect(long.isRefused).toBe(true);
});
