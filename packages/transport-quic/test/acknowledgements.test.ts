import type { Scheduler, Stream } from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { createManualTime } from "@octopii/testing";
import { describe, expect, it, vi } from "vitest";
import type { UdpSockets } from "../src/dependencies.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import { connectPair, createCluster, echo, until } from "./support.ts";

const cluster = await createCluster();

/** Opens an echo stream on the real engine. Its timers fire only when the test advances `time`. */
async function openEcho(findRefusal: () => string | null = () => null) {
  const time = createManualTime();
  const clock = { now: () => time.clock.now(), wallTime: () => systemClock.wallTime() };
  const scheduler: Scheduler = {
    setTimer: (delayMs, callback) => time.scheduler.setTimer(delayMs, callback),
    nextTurn: systemScheduler.nextTurn,
  };
  const counter = { datagrams: 0 };
  const sockets: UdpSockets = {
    async open(options) {
      const socket = await nodeUdpSockets.open(options);
      const send = socket.send.bind(socket);
      socket.send = (...parameters) => {
        counter.datagrams++;
        send(...parameters);
      };
      return socket;
    },
  };
  const pair = await connectPair(cluster, {
    options: { findRefusal },
    dependencies: { clock, scheduler, sockets },
  });
  echo(pair.acceptor);
  const stream = pair.dialer.openStream("echo");
  for (let i = 0; i < 5; i++) await exchange(stream);
  counter.datagrams = 0;
  return { time, counter, stream, pair };
}

function exchange(stream: Stream, length = 4): Promise<void> {
  return new Promise((resolve) => {
    let left = length;
    stream.onReadable = () => {
      for (let bytes = stream.read(); bytes !== null; bytes = stream.read()) left -= bytes.length;
      if (left === 0) resolve();
    };
    stream.write(new Uint8Array(length));
  });
}

describe("an acknowledgement", () => {
  it("travels with the next data, so a request and its response cost two datagrams", async () => {
    const { counter, stream, pair } = await openEcho();
    for (let i = 0; i < 50; i++) {
      await exchange(stream);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(counter.datagrams).toBe(100);
    await pair.close();
  });

  it("is not sent alone for a message that fills less than two datagrams", async () => {
    const { counter, stream, pair } = await openEcho();
    await exchange(stream, 1_500);
    await new Promise((resolve) => setImmediate(resolve));
    expect(counter.datagrams).toBe(4);
    await pair.close();
  });

  it("is sent alone after 10 ms without data", async () => {
    const { time, counter, pair } = await openEcho();
    time.advance(10);
    await until(() => counter.datagrams > 0);
    expect(counter.datagrams).toBe(1);
    await pair.close();
  });
});

it("acknowledges the response to a heartbeat at once, and still checks the peer", async () => {
  const findRefusal = vi.fn(() => null);
  const { time, counter, stream, pair } = await openEcho(findRefusal);
  for (let beat = 1; beat <= 60; beat++) {
    if (beat === 30) findRefusal.mockClear();
    time.advance(100);
    const before = counter.datagrams;
    await exchange(stream);
    // Time stands still, so no timer can send the third datagram.
    await until(() => counter.datagrams >= before + 3);
  }
  expect(findRefusal).toHaveBeenCalled();
  await pair.close();
});
