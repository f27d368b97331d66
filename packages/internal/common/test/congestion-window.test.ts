import { expect, it } from "vitest";
import { TransferWindow } from "../src/index.ts";

/** Sends for `durationMs` through a link with a queue, and measures its second half. */
function send(bytesPerMs: number, roundTripMs: number, durationMs: number) {
  let now = 0;
  const window = new TransferWindow({}, { now: () => now, wallTime: () => now });
  const flights: { bytes: number; sentAt: number; confirmedAt: number }[] = [];
  let [freeAt, received, maxDelayMs] = [0, 0, 0];
  while (now < durationMs) {
    while (!window.isFull) {
      const bytes = window.getWriteBytes(256 * 1024);
      window.add(bytes);
      freeAt = Math.max(freeAt, now) + bytes / bytesPerMs;
      flights.push({ bytes, sentAt: now, confirmedAt: freeAt + roundTripMs });
    }
    const { bytes, sentAt, confirmedAt } = flights.shift() as (typeof flights)[number];
    now = confirmedAt;
    window.confirm();
    if (now < durationMs / 2) continue;
    received += bytes;
    maxDelayMs = Math.max(maxDelayMs, now - sentAt - roundTripMs);
  }
  return { share: received / (durationMs / 2) / bytesPerMs, maxDelayMs };
}

it.each([
  ["a long link within two seconds", 50_000, 80, 4_000],
  ["a slow, long link", 1_250, 80, 20_000],
  ["a slow, short link", 1_250, 2, 20_000],
])("fills %s, and adds little delay", (_name, bytesPerMs, roundTripMs, durationMs) => {
  const { share, maxDelayMs } = send(bytesPerMs, roundTripMs, durationMs);
  expect(share).toBeGreaterThan(0.9);
  expect(maxDelayMs).toBeLessThan(60);
});

it("grows to 16 MiB in flight on a link without a queue, and no further", () => {
  let now = 0;
  const window = new TransferWindow({}, { now: () => now, wallTime: () => now });
  let written = 0;
  let mostInFlight = 0;
  for (let round = 0; round < 16; round++) {
    const confirmed = written;
    for (; !window.isFull; written += 65_536) window.add(65_536);
    mostInFlight = Math.max(mostInFlight, written - confirmed);
    now += 10;
    window.confirm(written);
  }
  expect(mostInFlight).toBe(16 * 1024 * 1024);
});
