import { describe, expect, test } from "vitest";
import { createSimulation, type NetworkFault, type World } from "../../src/index.ts";
import { maxDatagramBytes } from "../../src/network/datagram-socket.ts";
import type { SimulatedNetwork } from "../../src/network/simulated-network.ts";

const hosts = ["a", "b", "c", "d", "e"];

function reach(network: SimulatedNetwork): Record<string, string> {
  const listReachable = (from: string): string =>
    hosts.filter((to) => to !== from && network.reachable(from, to)).join("");
  return Object.fromEntries(hosts.map((host) => [host, listReachable(host)]));
}

describe("partition shapes", () => {
  const fullyConnected = { a: "bcde", b: "acde", c: "abde", d: "abce", e: "abcd" };
  const shapes: readonly [string, (world: World) => NetworkFault, Record<string, string>][] = [
    [
      "bridge",
      ({ network }) => network.bridge(hosts),
      { a: "bcde", b: "ac", c: "ab", d: "ae", e: "ad" },
    ],
    ["chain", ({ network }) => network.chain(hosts), { a: "b", b: "ac", c: "bd", d: "ce", e: "d" }],
    [
      "majority ring",
      ({ network }) => network.majorityRing(hosts),
      { a: "be", b: "ac", c: "bd", d: "ce", e: "ad" },
    ],
    [
      "majority ring of three",
      ({ network }) => network.majorityRing(["a", "b", "c"]),
      fullyConnected,
    ],
  ];

  test.each(shapes)("%s", (_name, impose, expected) => {
    const world = createSimulation({ seed: 1 });
    const fault = impose(world);
    expect(reach(world.network)).toEqual(expected);
    expect(world.network.reachable("a", "outsider")).toBe(true);
    fault.heal();
    expect(reach(world.network)).toEqual(fullyConnected);
  });
});

test("drops only messages larger than maxPacketBytes", async () => {
  const world = createSimulation({ seed: 2, network: { maxPacketBytes: 1_200 } });
  const received: number[] = [];
  world.process("b").datagrams.onDatagram = (bytes) => received.push(bytes.length);
  for (const bytes of [1, 1_200, 1_201, maxDatagramBytes])
    world.process("a").datagrams.send("b", new Uint8Array(bytes));
  await world.runFor(1_000);
  expect(received.sort((x, y) => x - y)).toEqual([1, 1_200]);
  expect(world.network.counts).toMatchObject({ lost: 2, tooLarge: 2 });
});
