import { buildRustPeer } from "../peers/rust-peer.js";
import { measuredOr, type Row, rowOf } from "../row.js";
import { type Group, openGroup, proposalsPerSecond } from "./group.js";

const rounds = 5;

/** openraft's own figures for this set-up, on an Apple M1 Max: they stand in where it cannot be built. */
const published = { many: 1_014_000, one: 70_000 };

/** Raft alone: three nodes on one thread, memory storage and network, an empty state machine. */
export async function benchRaft(progress: (line: string) => void): Promise<Row[]> {
  const startRival = buildRustPeer("openraft", progress);
  const group = await openGroup();
  const rival = startRival?.() ?? null;
  try {
    await proposalsPerSecond(group, 256, 500_000);
    const many: number[] = [];
    const one: number[] = [];
    const rivals = { many: [] as number[], one: [] as number[] };
    for (let round = 1; round <= rounds; round++) {
      many.push(await proposalsPerSecond(group, 256, 1_000_000));
      one.push(await proposalsPerSecond(group, 1, 100_000));
      progress(
        `raft, round ${round} of ${rounds}: ${show(many)}/s at 256 in flight, ${show(one)}/s at one`,
      );
      if (rival === null) continue;
      // Threads, clients, writes: many clients do best on one thread, one client on two.
      rivals.many.push(await rival.round("1 256 1000000"));
      rivals.one.push(await rival.round("2 1 50000"));
      progress(`openraft: ${show(rivals.many)}/s at 256 in flight, ${show(rivals.one)}/s at one`);
    }
    const growth = await heapGrowth(group, progress);
    return [
      rowOf({
        name: "raft/proposals-256-in-flight",
        unit: "1/s",
        better: "more",
        samples: many,
        goal: 1_000_000,
        peer: measuredOr(published.many, "openraft 0.10", rivals.many),
      }),
      rowOf({
        name: "raft/proposals-1-in-flight",
        unit: "1/s",
        better: "more",
        samples: one,
        goal: 100_000,
        peer: measuredOr(published.one, "openraft 0.10", rivals.one),
      }),
      rowOf({
        name: "raft/heap-growth-over-10-million-entries",
        unit: "MiB",
        better: "less",
        samples: [growth],
        goal: 16,
      }),
    ];
  } finally {
    await Promise.all([group.close(), rival?.close()]);
  }
}

const show = (samples: readonly number[]): string =>
  Math.round(samples.at(-1) ?? 0).toLocaleString("en");

/** How much more the heap holds after ten million entries than after one million. */
async function heapGrowth(group: Group, progress: (line: string) => void): Promise<number> {
  await proposalsPerSecond(group, 4_096, 1_000_000);
  const before = heapMiB();
  await proposalsPerSecond(group, 4_096, 10_000_000);
  const after = heapMiB();
  progress(
    `raft, heap: ${before.toFixed(1)} MiB before, ${after.toFixed(1)} MiB after ten million entries`,
  );
  return after - before;
}

function heapMiB(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed / (1024 * 1024);
}
