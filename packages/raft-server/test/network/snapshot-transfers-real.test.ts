import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { systemClock } from "@octopii/system";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { expect, it, onTestFinished } from "vitest";
import { SnapshotTransfers } from "../../src/network/snapshot-transfers.ts";
import { createInstallSnapshot, createSource } from "../support/snapshot-transfer-harness.ts";

it.each([
  ["TCP", createTcpTransport],
  ["QUIC", createQuicTransport],
] as const)(
  "reports each result of a transfer over %s, and leaks no stream",
  { timeout: 60_000 },
  async (_, createTransport) => {
    const cluster = "test";
    const authority = await createAuthority({ cluster });
    const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "one" });
    const credentials = { ...own, authorities: authority.certificate };
    const transport = createTransport({ credentials, identify: identifyForCluster({ cluster }) });
    onTestFinished(() => transport.close());
    const indexes = { rejected: 1, unneeded: 2, stored: 3 };
    let receivedBytes = 0;
    const transfers = new SnapshotTransfers(
      noopLogger,
      systemClock,
      async (_from, { snapshot }, chunks) => {
        if (snapshot.index === indexes.rejected) throw new Error("the disk is full");
        if (snapshot.index === indexes.unneeded) return;
        for await (const chunk of chunks) receivedBytes += chunk.length;
      },
    );
    const { address } = await transport.listen({
      address: "127.0.0.1:0",
      onConnection: (accepted) => {
        accepted.onStream = (stream) => transfers.acceptStream(stream, accepted);
      },
    });
    const connection = await transport.connect(address);
    const { signal } = new AbortController();
    for (const count of [0, 20]) {
      const send = (index: number) =>
        transfers.send(
          connection,
          createInstallSnapshot(1, index),
          createSource(count, 200_000),
          signal,
        );
      await expect(send(indexes.rejected)).rejects.toThrow("the disk is full");
      await send(indexes.unneeded);
      await send(indexes.stored);
    }
    expect(receivedBytes).toBe(4_000_000);
    await expect.poll(() => connection.stats().openStreams, { timeout: 20_000 }).toBe(0);
  },
);
