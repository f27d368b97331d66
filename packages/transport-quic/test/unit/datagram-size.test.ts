import { createManualTime } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { LocalLinks } from "../../src/io/local-links.ts";
import { DatagramSizer } from "../../src/session/datagram-sizer.ts";

/** Sends 100,000 full datagrams in bursts of 10, and returns how many were large. */
function countLarge(lostPerBurst: number, hasTimer: (burst: number) => boolean): number {
  let [large, lost] = [0, 0];
  const sizer = new DatagramSizer({ lostBytes: () => lost }, 9_000);
  for (let burst = 0; burst < 10_000; burst++) {
    if (hasTimer(burst)) sizer.recordTimer();
    const bytes = sizer.startBurst();
    for (let sent = 0; sent < 10; sent++) sizer.recordSent(bytes);
    if (bytes === 1_200) continue;
    large += 10;
    lost += lostPerBurst * bytes;
  }
  return large;
}

it("backs off from a black hole even if no timer fires", () => {
  expect(countLarge(10, () => false)).toBeLessThan(200);
});

it("keeps large datagrams through random loss and spurious timeouts", () => {
  expect(countLarge(1, (burst) => burst % 100 === 0)).toBeGreaterThan(98_000);
});

it("makes no engine call for heartbeats", () => {
  const lostBytes = vi.fn(() => 0);
  const sizer = new DatagramSizer({ lostBytes }, 9_000);
  for (let beat = 0; beat < 1_000; beat++) {
    sizer.recordTimer();
    sizer.startBurst();
    sizer.recordSent(100);
  }
  expect(lostBytes).not.toHaveBeenCalled();
});

it("uses the smallest MTU of a host's links, and none behind a router", () => {
  const time = createManualTime();
  const read = vi.fn(() => [
    { subnets: ["10.0.0.5/16", "fd00::5/64"], mtu: 9_001 },
    { subnets: ["10.0.1.5/24"], mtu: 1_500 },
    { subnets: ["10.0.2.5/24"], mtu: 0 },
  ]);
  const links = new LocalLinks(time.clock, read);
  const hosts = ["10.0.0.9", "fd00::9", "10.0.1.9", "10.0.2.9", "10.1.0.9"];
  expect(hosts.map((host) => links.getPayloadBytes(host))).toEqual([8_973, 8_953, 1_472, 0, 0]);
  expect(read).toHaveBeenCalledTimes(1);
  time.advance(10_000);
  read.mockReturnValue([]);
  expect(links.getPayloadBytes("10.0.0.9")).toBe(0);
});
