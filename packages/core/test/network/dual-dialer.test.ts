import type { Connection, ConnectionClose, Transport } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { DualDialer } from "../../src/network/transport/dual-dialer.ts";
import { quicRefusals } from "../../src/network/transport/quic-refusals.ts";
import { createRecordingLogger } from "../support/nodes.ts";

/** After how long a dial settles, and its error code if it fails. */
type Behavior = readonly [delayMs: number, code?: string, reason?: string];
const refused: Behavior = [1, "CONNECT_REFUSED"];
const silent: Behavior = [5_000, "UNREACHABLE"];
const nonMember: Behavior = [20, "HANDSHAKE_FAILED", quicRefusals.nonMember];

function setUp(network: { quic: Behavior; tcp: Behavior }) {
  const world = createSimulation({ seed: 1 });
  const dialing = world.process("dialer");
  const { clock, scheduler } = dialing;
  const open = new Map<Connection, (by: ConnectionClose["by"]) => void>();
  const createConnection = (remoteAddress: string): Connection => {
    const connection = { remoteAddress, close: () => void open.delete(connection) } as never;
    const closed = new Promise((resolve) => open.set(connection, (by) => resolve({ by })));
    return Object.assign(connection as Connection, { closed });
  };
  const createFake = (name: "quic" | "tcp") =>
    ({
      connect: (_address, options) =>
        new Promise((resolve, reject) => {
          const [delayMs, code, reason] = network[name];
          const timer = scheduler.setTimer(delayMs, () => {
            if (code === undefined) resolve(createConnection(name));
            else
              reject(
                Object.assign(new Error(`${name}_${code}`), {
                  code: `OCTOPII_TRANSPORT_${code}`,
                  details: { reason },
                }),
              );
          });
          options?.signal?.addEventListener("abort", () => {
            timer.cancel();
            reject(new Error("aborted"));
          });
        }),
    }) as Transport;
  const { warnings, logger } = createRecordingLogger();
  const transports = { quic: createFake("quic"), tcp: createFake("tcp") };
  const dialer = new DualDialer({ ...transports, clock, scheduler, logger });
  const dial = async () => {
    const startedAt = clock.now();
    return world.runUntilSettled(
      dialer
        .connect("peer:1", {})
        .then(
          (connection) => connection.remoteAddress,
          (error: Error) => error.message,
        )
        .then((result) => [result, Math.round(clock.now() - startedAt)]),
    );
  };
  const wait = (ms: number) =>
    world.runUntilSettled(new Promise<void>((resolve) => scheduler.setTimer(ms, resolve)));
  return { dial, wait, open, warnings, world, dialing };
}

it.each<[string, Behavior, Behavior, string, number]>([
  ["both work", [20], [10], "quic", 20],
  ["the path is slow", [900], [400], "quic", 900],
  ["UDP is dropped", silent, [10], "tcp", 280],
  ["only TCP accepts the certificate", [5, "PEER_REJECTED"], [10], "tcp", 10],
  ["the QUIC handshake fails", [5, "HANDSHAKE_FAILED"], [10], "tcp", 10],
  [
    "the peer is starting",
    [20, "HANDSHAKE_FAILED", quicRefusals.starting],
    [10],
    "quic_HANDSHAKE_FAILED",
    20,
  ],
  ["TCP refuses a non-member", nonMember, refused, "tcp_CONNECT_REFUSED", 20],
  ["a non-member's TCP is dropped", nonMember, silent, "tcp_UNREACHABLE", 5_000],
  ["the peer has only QUIC", [20], refused, "quic", 20],
  ["TCP is dropped", [2_000], silent, "quic", 2_000],
  ["the port is dead", silent, refused, "tcp_CONNECT_REFUSED", 253],
  ["the host is down", silent, silent, "tcp_UNREACHABLE", 5_000],
  ["a peer without TCP rejects", [9, "PEER_REJECTED"], refused, "quic_PEER_REJECTED", 9],
  ["both reject", [20, "PEER_REJECTED"], [10, "PEER_REJECTED"], "quic_PEER_REJECTED", 20],
  ["a peer without QUIC rejects", silent, [10, "PEER_REJECTED"], "tcp_PEER_REJECTED", 280],
])("settles promptly and keeps at most one connection if %s", async (_, quic, tcp, result, ms) => {
  const { dial, wait, open, warnings } = setUp({ quic, tcp });
  expect(await dial()).toEqual([result, ms]);
  await wait(10_000);
  expect(open.size).toBe(result.includes("_") ? 0 : 1);
  expect(warnings).toHaveLength(result === "tcp" ? 1 : 0);
});

it("dials TCP directly for a minute, warns once, and then returns to QUIC", async () => {
  const network: { quic: Behavior; tcp: Behavior } = { quic: silent, tcp: [10] };
  const { dial, wait, warnings } = setUp(network);
  await dial();
  expect(await dial()).toEqual(["tcp", 10]);
  network.quic = [20];
  await wait(60_000);
  expect(await dial()).toEqual(["quic", 20]);
  expect(warnings).toEqual(["Peer is unreachable over QUIC; using TCP"]);
});

it("uses TCP without a warning as a non-member, and QUIC for the next dial as a member", async () => {
  const network: { quic: Behavior; tcp: Behavior } = { quic: nonMember, tcp: [10] };
  const { dial, wait, warnings } = setUp(network);
  expect(await dial()).toEqual(["tcp", 20]);
  network.quic = [20];
  expect(await dial()).toEqual(["quic", 20]);
  await wait(10_000);
  expect(warnings).toEqual([]);
});

it("does not warn about QUIC if the peer shuts down during the handshake", async () => {
  const { dial, wait, open, warnings } = setUp({ quic: [5, "HANDSHAKE_FAILED"], tcp: [10] });
  await dial();
  for (const close of open.values()) close("remote");
  await wait(10_000);
  expect(warnings).toEqual([]);
});

it("reaches a peer that changes from TCP to QUIC", async () => {
  const network: { quic: Behavior; tcp: Behavior } = { quic: silent, tcp: [10] };
  const { dial } = setUp(network);
  await dial();
  Object.assign(network, { quic: [20], tcp: refused });
  expect(await dial()).toEqual(["quic", 21]);
});

it("returns to QUIC at once if TCP is dropped instead of UDP", async () => {
  const network: { quic: Behavior; tcp: Behavior } = { quic: silent, tcp: [10] };
  const { dial, wait, open } = setUp(network);
  await dial();
  Object.assign(network, { quic: [20], tcp: silent });
  expect([await dial(), await dial()]).toEqual([
    ["quic", 270],
    ["quic", 20],
  ]);
  await wait(10_000);
  expect(open.size).toBe(3);
});

it("reaches a slow peer without TCP on a later dial", async () => {
  const { dial, wait, open } = setUp({ quic: [1_500], tcp: refused });
  expect(await dial()).toEqual(["tcp_CONNECT_REFUSED", 253]);
  await wait(1_500);
  expect(await dial()).toEqual(["quic", 1_500]);
  expect(open.size).toBe(1);
});

it.each([
  ["timeout", "tcp"],
  ["remote", "quic"],
] as const)("after two QUIC connections close by %s, dials %s", async (by, expected) => {
  const { dial, wait, open } = setUp({ quic: [5], tcp: [10] });
  for (let round = 0; round < 2; round += 1) {
    expect(await dial()).toEqual(["quic", 5]);
    for (const close of open.values()) close(by);
    await wait(10_000);
  }
  expect((await dial())[0]).toBe(expected);
});

it("keeps dialing QUIC after a killed peer lets two open connections time out", async () => {
  const { dial, wait, open } = setUp({ quic: [5], tcp: [10] });
  await dial();
  await dial();
  for (const close of open.values()) close("timeout");
  await wait(1_000);
  expect(await dial()).toEqual(["quic", 5]);
});

it("does not count a blocked event loop against QUIC", async () => {
  const { dial, warnings, world, dialing } = setUp({ quic: [1_100], tcp: [10] });
  const { scheduler } = world.process("other");
  scheduler.setTimer(15, () => dialing.pause());
  scheduler.setTimer(1_015, () => dialing.resume());
  expect(await dial()).toEqual(["quic", 1_100]);
  expect(warnings).toEqual([]);
});
