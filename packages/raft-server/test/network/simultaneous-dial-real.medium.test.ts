import {
  createAuthority,
  type IssuedCertificate,
  identifyForCluster,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { Transport } from "@octopii/interfaces";
import { systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { afterEach, describe, expect, it, vi } from "vitest";
import { findConnectionProblems, TestPeer } from "../support/test-peer.ts";

const cluster = "test";
const ids = [1, 2];
const waitOptions = { timeout: 10_000 };
const kinds = { quic: createQuicTransport, tcp: createTcpTransport };
const cleanups: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function openTransport(
  kind: keyof typeof kinds,
  authority: IssuedCertificate,
  nodeId: number,
): Promise<Transport> {
  const own = await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });
  const credentials = { ...own, authorities: authority.certificate };
  const transport = kinds[kind]({ credentials, identify: identifyForCluster({ cluster }) });
  cleanups.push(() => transport.close());
  return transport;
}

describe.each(["quic", "tcp"] as const)(
  "two members that dial each other simultaneously over %s",
  (kind) => {
    it("agree on one connection without losing messages or reporting a failure", async () => {
      const authority = await createAuthority({ cluster });
      let supersededCount = 0;
      for (let round = 0; round < 5; round++) {
        const testPeers = await Promise.all(
          ids.map(async (id) => {
            const transport = await openTransport(kind, authority, id);
            return new TestPeer(id, {
              transport,
              clock: systemClock,
              scheduler: systemScheduler,
              random: systemRandom,
            });
          }),
        );
        for (const one of testPeers) cleanups.push(async () => one.close());
        const addresses = await Promise.all(testPeers.map((one) => one.listen("127.0.0.1:0")));
        const members = ids.map((id, i) => ({ id, address: addresses[i] ?? "" }));
        for (const one of testPeers) one.setMembers(members);
        const sendTimer = setInterval(() => {
          for (const one of testPeers) for (const id of ids) if (id !== one.id) one.sendNext(id);
        }, 1);
        try {
          await vi.waitUntil(
            () => testPeers.every((one) => (one.sent.get(3 - one.id)?.length ?? 0) >= 20),
            waitOptions,
          );
          await vi.waitFor(
            () => expect(findConnectionProblems(testPeers)).toEqual([]),
            waitOptions,
          );
        } finally {
          clearInterval(sendTimer);
        }
        const [one, other] = testPeers as [TestPeer, TestPeer];
        await vi.waitFor(() => expect(other.received.get(1)).toEqual(one.sent.get(2)), waitOptions);
        await vi.waitFor(() => expect(one.received.get(2)).toEqual(other.sent.get(1)), waitOptions);
        for (const { unreachable, closes } of testPeers) {
          expect(unreachable).toEqual([]);
          expect(closes.filter(({ code }) => code !== 2)).toEqual([]);
          supersededCount += closes.length;
        }
      }
      expect(supersededCount).toBeGreaterThan(0);
    });
  },
);
