import type { Connection } from "@octopii/interfaces";
import { createManualTime } from "@octopii/testing";
import { describe, expect, it, vi } from "vitest";
import { SilenceMonitor } from "../../src/network/peers/silence-monitor.ts";

const intervalMs = 250;

function createHarness(roundTripMs: number) {
  const time = createManualTime();
  const stats = { bytesSent: 0, bytesReceived: 0, roundTripMs, openStreams: 0 };
  const connection = { stats: () => stats } as unknown as Connection;
  const ping = vi.fn(() => {
    stats.bytesSent += 100;
  });
  const onSilent = vi.fn();
  new SilenceMonitor(connection, time, intervalMs, { ping, onSilent });
  const transfer = (intervals: number, received: number, sent: number): void => {
    for (let count = 0; count < intervals; count++) {
      stats.bytesReceived += received;
      stats.bytesSent += sent;
      time.advance(intervalMs);
    }
  };
  return { stats, ping, onSilent, transfer };
}

describe("SilenceMonitor", () => {
  it("pings in each interval of a long message, unless it sends other data", () => {
    const { ping, transfer } = createHarness(1);
    transfer(4, 16_384, 1_000);
    transfer(4, 100, 0);
    expect(ping).not.toHaveBeenCalled();
    transfer(4, 16_384, 0);
    expect(ping).toHaveBeenCalledTimes(4);
  });

  it.for([
    [1, 2],
    [700, 6],
  ] as const)("with a round trip of %i ms, reports silence in interval %i", ([ms, intervals]) => {
    const { stats, onSilent, transfer } = createHarness(ms);
    transfer(1, 16_384, 0);
    // A queue raises the transport's estimate, which must not delay the report.
    stats.roundTripMs = 5_000;
    transfer(intervals - 1, 0, 0);
    expect(onSilent).not.toHaveBeenCalled();
    transfer(1, 0, 0);
    expect(onSilent).toHaveBeenCalledOnce();
  });
});
