import { sign, X509Certificate } from "node:crypto";
import {
  createAuthority,
  type IssuedCertificate,
  issueNodeCertificate,
  readCertificate,
} from "@octopii/certificates";
import type { Connection } from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createTransport } from "../../src/index.ts";

const cluster = "reef";
const dayMs = 86_400_000;
const idleTimeoutMs = 60_000;
const createClock = (getDays: () => number) => ({
  ...systemClock,
  wallTime: () => Date.now() + getDays() * dayMs,
});
const issue = (authority: IssuedCertificate, nodeId: number, validityDays = 100) =>
  issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}`, validityDays });
const bundle = (...all: IssuedCertificate[]): string =>
  all.map((one) => one.certificate).join("\n");

describe.each([
  ["TCP", "tcp"],
  ["QUIC", "quic"],
] as const)("an open %s connection", (_name, kind) => {
  /** Creates a listening transport whose wall clock and keep-alive timers the test advances. */
  async function createSide(own: IssuedCertificate, authorities: string) {
    let days = 0;
    let skippedMs = 0;
    const keepAlives = new Set<() => void>();
    const transport = await createTransport(
      { transport: kind, credentials: { ...own, authorities }, idleTimeoutMs },
      {
        clock: { ...createClock(() => days), now: () => systemClock.now() + skippedMs },
        scheduler: {
          ...systemScheduler,
          setTimer: (ms, callback) => {
            if (ms < idleTimeoutMs / 6) return systemScheduler.setTimer(ms, callback);
            keepAlives.add(callback);
            return { cancel: () => void keepAlives.delete(callback) };
          },
        },
      },
    );
    onTestFinished(() => transport.close());
    const accepted: Connection[] = [];
    const onConnection = (connection: Connection) => accepted.push(connection);
    const { address } = await transport.listen({ address: "127.0.0.1:0", onConnection });
    // The check and the firing are one step, because a packet in between could cancel the timer.
    const fireKeepAlives = (elapsedDays: number): void => {
      expect(keepAlives.size).toBeGreaterThan(0);
      days = elapsedDays;
      skippedMs += 1_000;
      for (const callback of [...keepAlives]) if (keepAlives.delete(callback)) callback();
    };
    const keepAliveAfter = (elapsedDays: number): Promise<void> =>
      vi.waitFor(() => fireKeepAlives(elapsedDays), { timeout: 20_000 });
    return { transport, address, accepted, keepAliveAfter };
  }

  const expectOpen = (connection: Connection): void => void connection.openStream("test/1");

  it.each(["dialer", "listener"])(
    "is closed by the %s when the peer's certificate expires",
    async (role) => {
      const authority = await createAuthority({ cluster });
      const own = await createSide(await issue(authority, 1), bundle(authority));
      const peer = await createSide(await issue(authority, 2, 7), bundle(authority));
      const [from, to] = role === "dialer" ? [own, peer] : [peer, own];
      const dialed = await from.transport.connect(to.address);
      await vi.waitFor(() => expect(to.accepted).toHaveLength(1), { timeout: 20_000 });
      await own.keepAliveAfter(6);
      for (const end of [dialed, ...to.accepted]) expectOpen(end);
      await own.keepAliveAfter(8);
      for (const end of [dialed, ...to.accepted])
        expect((await end.closed).reason).toBe("the certificate has expired");
    },
  );

  it("is closed when the peer's authority is removed, but not when one is added", async () => {
    const [old, next] = [await createAuthority({ cluster }), await createAuthority({ cluster })];
    const renewed = await issue(next, 1);
    const own = await createSide(await issue(old, 1), bundle(old));
    const peer = await createSide(await issue(old, 2), bundle(old));
    const connection = await own.transport.connect(peer.address);
    await own.transport.replaceCredentials({ ...renewed, authorities: bundle(next, old) });
    await own.keepAliveAfter(0);
    expectOpen(connection);
    await own.transport.replaceCredentials({ ...renewed, authorities: bundle(next) });
    // Any earlier timer of a QUIC connection also closes it.
    await Promise.race([own.keepAliveAfter(0), connection.closed]);
    expect((await connection.closed).reason).toMatch(/no longer trusted/);
  });

  it("accepts a renewed authority in any order, and ends when the last one expires", async () => {
    const authority = await createAuthority({ cluster }, { clock: createClock(() => -10) });
    const [first, second] = [await issue(authority, 1), await issue(authority, 2)];
    const [expired, current, future] = [
      redate(authority, -9, -1),
      redate(authority, -2, 5),
      redate(authority, 50, 60),
    ];
    expect(readCertificate(expired.certificate).notAfterMs).toBeLessThan(Date.now());
    for (const order of [
      [expired, future, current],
      [current, future, expired],
    ]) {
      const own = await createSide(first, bundle(...order));
      const peer = await createSide(second, bundle(...order));
      const connection = await own.transport.connect(peer.address);
      await own.keepAliveAfter(4);
      expectOpen(connection);
      await own.keepAliveAfter(61);
      expect((await connection.closed).reason).toMatch(/authority has expired/);
    }
  });
});

/** Signs an authority's certificate again with the same key, valid between two days from today. */
function redate(authority: IssuedCertificate, fromDay: number, toDay: number): IssuedCertificate {
  const toUtcTime = (ms: number): string =>
    `${new Date(ms).toISOString().replace(/\D/g, "").slice(2, 14)}Z`;
  const { notBeforeMs, notAfterMs } = readCertificate(authority.certificate);
  const { raw } = new X509Certificate(authority.certificate);
  // The certificate and its signed part both have a header of four bytes.
  const signed = Buffer.from(raw.subarray(4, 8 + raw.readUInt16BE(6)));
  signed.write(toUtcTime(Date.now() + fromDay * dayMs), signed.indexOf(toUtcTime(notBeforeMs)));
  signed.write(toUtcTime(Date.now() + toDay * dayMs), signed.indexOf(toUtcTime(notAfterMs)));
  const signature = sign("sha256", signed, authority.privateKey);
  const algorithm = raw.subarray(4 + signed.length, 16 + signed.length);
  const body = Buffer.concat([signed, algorithm, Buffer.of(3, signature.length + 1, 0), signature]);
  const der = Buffer.concat([Buffer.of(0x30, 0x82, body.length >> 8, body.length & 0xff), body]);
  return { ...authority, certificate: new X509Certificate(der).toString() };
}
