import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import type { Logger } from "@octopii/interfaces";
import { expect, it, onTestFinished, vi } from "vitest";
import type { UdpSocket, UdpSocketOptions } from "../../src/dependencies.ts";
import { createThreadedUdpSockets } from "../../src/io/threaded-udp-socket.ts";
import { nodeUdpSockets } from "../../src/io/udp-socket.ts";

const logError = vi.fn();
const logger = { error: logError } as Partial<Logger> as Logger;
const threaded = createThreadedUdpSockets(logger, false);
const pollOptions = { timeout: 20_000 };

async function open(options: Partial<UdpSocketOptions> = {}, sockets = threaded) {
  const received: number[] = [];
  const socket = await sockets.open({
    host: "127.0.0.1",
    port: 0,
    family: 4,
    datagramBytes: 1_200,
    systemBufferBytes: 1024 * 1024,
    onDatagram: (datagram) => void received.push(datagram.at(-1) ?? -1),
    ...options,
  });
  onTestFinished(() => socket.close());
  return Object.assign(socket, { received });
}

function send(from: UdpSocket, port: number, value: number, length = 1 + value): boolean {
  const buffer = from.acquire();
  if (buffer !== null) from.send(buffer.fill(value), length, "127.0.0.1", port);
  return buffer !== null;
}

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const getNextWorker = async () => (await once(process, "worker"))[0] as Worker;

it("sends its queue in order before it closes, past an invalid destination", async () => {
  const [from, to] = [await open(), await open()];
  const values = Array.from({ length: 100 }, (_, index) => index);
  send(from, 0, 1);
  for (const value of values) send(from, to.port, value);
  await from.close();
  await expect.poll(() => to.received, pollOptions).toEqual(values);
});

it("delivers more than 32 datagrams in a long turn, but no more than its queue holds", async () => {
  const from = await open({}, nodeUdpSockets);
  const to = await open({ systemBufferBytes: 100 * 1024 });
  for (let fullTurns = 0; fullTurns < 2;) {
    for (let count = 0; count < 200; count++) {
      send(from, to.port, 1, 512);
      block(0.5);
    }
    await nextTurn();
    const { length } = to.received.splice(0);
    expect(length).toBeLessThanOrEqual(100);
    if (length > 64) fullTurns += 1;
  }
});

it("has no buffer while its thread is behind", async () => {
  const socket = await open();
  const post = vi.spyOn(Worker.prototype, "postMessage").mockImplementation(() => undefined);
  let count = 0;
  while (count < 5_000 && send(socket, socket.port, 1, 1_200)) count += 1;
  const { calls, contexts } = post.mock;
  post.mockRestore();
  expect(count).toBeLessThan(1_000);
  for (const [batch] of calls) (contexts[0] as Worker).postMessage(batch);
  await expect.poll(() => socket.acquire(), pollOptions).not.toBeNull();
});

it("rejects with the system's bind error, and frees its port when it closes", async () => {
  const first = await open();
  await expect(open({ port: first.port })).rejects.toMatchObject({ code: "EADDRINUSE" });
  await first.close();
  await open({ port: first.port });
});

it("names the remedy if its thread does not start", async () => {
  void getNextWorker().then((worker) => worker.terminate());
  await expect(open()).rejects.toThrow(/thread failed to start.*set socketThread to false/);
});

it("logs the failure of its thread, and continues on the same port", async () => {
  const [worker, socket] = await Promise.all([getNextWorker(), open()]);
  const { port } = socket;
  await worker.terminate();
  expect(logError).toHaveBeenCalledWith(expect.anything(), "The UDP socket's thread failed");
  await vi.waitFor(() => {
    send(socket, port, 7);
    expect(socket.received).toContain(7);
  }, pollOptions);
});

it.each([true, false])("lets the process exit only in the background: %s", async (isBackground) => {
  const unref = vi.spyOn(Worker.prototype, "unref");
  onTestFinished(() => unref.mockRestore());
  await open({}, createThreadedUdpSockets(logger, isBackground));
  expect(unref).toHaveBeenCalledTimes(isBackground ? 1 : 0);
});
