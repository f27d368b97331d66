import { alternate } from "../cluster/take-turns.ts";
import { buildRustPeer } from "../peers/rust-peer.ts";
import type { Row } from "../row.ts";
import { openGroup, proposalsPerSecond } from "./group.ts";

/** openraft is fastest with many clients on one thread, and with a single client on two. */
const workloads = [
  { inFlight: 256, proposals: 500_000, peerThreads: 1 },
  { inFlight: 1, proposals: 30_000, peerThreads: 2, goalRatio: 2 },
];

/**
 * Benchmarks Raft alone: three nodes on one thread, with in-memory storage and network and an empty
 * state machine.
 */
export async function benchRaft(): Promise<Row[]> {
  const openraft = buildRustPeer("openraft")?.();
  const group = await openGroup();
  const rows: Row[] = [];
  try {
    for (const { inFlight, proposals, peerThreads, goalRatio } of workloads) {
      const name = `raft/proposals-${inFlight}-in-flight`;
      const measure =
        openraft &&
        (async () => (await openraft.ask(`${peerThreads} ${inFlight} ${proposals}`)).perSecond);
      rows.push(
        await alternate(
          { name, unit: "1/s", better: "more", goalRatio },
          () => proposalsPerSecond(group, inFlight, proposals),
          { name: "openraft 0.10", measure },
        ),
      );
    }
    return rows;
  } finally {
    await Promise.all([group.close(), openraft?.close()]);
  }
}
