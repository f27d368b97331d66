import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { afterEach, describe, expect, it, vi } from "vitest";
import { createRandom } from "../../src/index.js";
import { applyCorruption, applyFaults } from "../../src/udp-proxy/apply-faults.js";
import { openUdpProxy, type UdpFaults, type UdpProxy } from "../../src/udp-proxy/index.js";
import { resolveUdpFaults } from "../../src/udp-proxy/options.js";

const sockets: Socket[] = [];
let proxy: UdpProxy | null = null;

afterEach(async () => {
  await proxy?.close();
  proxy = null;
  for (const socket of sockets.splice(0)) socket.close();
});

async function socket(): Promise<Socket> {
  const opened = createSocket("udp4");
  opened.bind(0, "127.0.0.1");
  await once(opened, "listening");
  sockets.push(opened);
  return opened;
}

/** Sends numbered datagrams through a proxy to an echo socket, and returns those that come back. */
async function exchange(
  count: number,
  faults: Partial<UdpFaults>,
  seed = 1,
  during?: (proxy: UdpProxy) => void,
) {
  const [target, client] = [await socket(), await socket()];
  let echoed = 0;
  target.on("message", (datagram, { port }) => {
    echoed += 1;
    target.send(datagram, port, "127.0.0.1");
  });
  const address = `127.0.0.1:${target.address().port}`;
  const opened = await openUdpProxy({ target: address, seed, ...faults });
  proxy = opened;
  during?.(opened);
  const seen: Buffer[] = [];
  client.on("message", (datagram) => seen.push(datagram));
  const port = Number(proxy.address.split(":")[1]);
  for (let i = 0; i < count; i += 1) {
    client.send(Buffer.from([i >> 8, i, 7, 7, 7]), port, "127.0.0.1");
    if (i % 50 === 49) await new Promise((resolve) => setTimeout(resolve, 2));
  }
  // Wait until the proxy has handled every datagram and the client has received every echo.
  await vi.waitFor(
    () => {
      const { received, delivered, lost } = opened.stats;
      const copies = faults.duplicatePerMillion === 1_000_000 ? 2 : 1;
      expect(received).toBe(count + echoed);
      expect(delivered).toBe((received - lost) * copies);
      expect(echoed + seen.length).toBe(delivered);
    },
    { timeout: 20_000, interval: 10 },
  );
  return seen;
}

const getNumber = (datagram: Buffer) => datagram.readUInt16BE(0);

describe("applyFaults", () => {
  it("is determined by the seed", () => {
    const faults = {
      lossPerMillion: 300_000,
      duplicatePerMillion: 300_000,
      corruptPerMillion: 300_000,
      minDelayMs: 0,
      maxDelayMs: 50,
    };
    const run = (seed: number) => {
      const random = createRandom(seed);
      return Array.from({ length: 200 }, () => applyFaults(100, faults, random));
    };
    expect(run(5)).toEqual(run(5));
    expect(run(5)).not.toEqual(run(6));
    const lost = run(5).filter((arrivals) => arrivals.length === 0).length;
    expect(lost).toBeGreaterThan(30);
    expect(lost).toBeLessThan(90);
  });

  it("corrupts exactly one byte of the copy and leaves the original intact", () => {
    const random = createRandom(3);
    const datagram = new Uint8Array(50);
    for (let i = 0; i < 100; i += 1) {
      const [arrival] = applyFaults(50, resolveUdpFaults({ corruptPerMillion: 1_000_000 }), random);
      if (arrival === undefined) throw new Error("lost");
      expect(applyCorruption(datagram, arrival).filter((byte) => byte !== 0)).toHaveLength(1);
    }
    expect(datagram.every((byte) => byte === 0)).toBe(true);
  });
});

describe("the UDP proxy", () => {
  it("forwards all datagrams in order when no faults are set", async () => {
    const seen = await exchange(300, {});
    expect(seen.map(getNumber)).toEqual(Array.from({ length: 300 }, (_, i) => i));
  });

  it("loses, duplicates and corrupts datagrams", async () => {
    expect((await exchange(400, { lossPerMillion: 1_000_000 })).length).toBe(0);
    await proxy?.close();
    expect((await exchange(50, { duplicatePerMillion: 1_000_000 })).length).toBe(200);
    await proxy?.close();
    const corrupted = (await exchange(100, { corruptPerMillion: 1_000_000 })).filter(
      (datagram) => datagram.subarray(2).toString("hex") !== "070707",
    );
    expect(corrupted.length).toBeGreaterThan(20);
  });

  it("reorders datagrams", async () => {
    const numbers = (await exchange(200, { maxDelayMs: 20 })).map(getNumber);
    expect(numbers).toHaveLength(200);
    expect(numbers).not.toEqual([...numbers].sort((a, b) => a - b));
  });

  it("cuts one or both directions, and heals", async () => {
    expect(await exchange(20, {}, 1, (opened) => opened.cut())).toEqual([]);
    expect(proxy?.stats).toEqual({ received: 20, delivered: 0, lost: 20 });
    await proxy?.close();
    expect(await exchange(20, {}, 1, (opened) => opened.cut("fromTarget"))).toEqual([]);
    expect(proxy?.stats).toEqual({ received: 40, delivered: 20, lost: 20 });
    await proxy?.close();
    const healed = await exchange(20, {}, 1, (opened) => {
      opened.cut();
      opened.heal();
    });
    expect(healed).toHaveLength(20);
  });

  it("drops datagrams in flight when cut", async () => {
    const seen = await exchange(
      20,
      { minDelayMs: 1_000, maxDelayMs: 1_000 },
      1,
      (opened) =>
        void vi
          .waitUntil(() => opened.stats.received === 20, { timeout: 20_000, interval: 1 })
          .then(() => opened.cut()),
    );
    expect(seen).toEqual([]);
    expect(proxy?.stats).toEqual({ received: 20, delivered: 0, lost: 20 });
  });

  it("rejects invalid fault options", async () => {
    await expect(
      openUdpProxy({ target: "127.0.0.1:1", seed: 1, lossPerMillion: -1, minDelayMs: 5 }),
    ).rejects.toThrow(/lossPerMillion .*maxDelayMs/);
  });
});
