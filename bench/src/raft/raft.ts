import { buildRustPeer } from "../peers/rust-peer.js";
import { createRow, measuredOrPublished, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import { type Group, openGroup, proposalsPerSecond } from "./group.js";

const rounds = readSize("OCTOPII_BENCH_ROUNDS", 5);

/**
 * openraft's published figures for this setup, from an Apple M1 Max. Shown if it cannot be built.
 * They come from another machine, so no goal applies to them.
 */
const published = { many: 1_014_000, one: 70_000 };

/**
 * Benchmarks Raft alone: three nodes on one thread, with in-memory storage and network and an empty
 * state machine.
 */
export async function benchRaft(progress: (line: string) => void): Promise<Row[]> {
  const startPeer = buildRustPeer("openraft", progress);
  const group = await openGroup();
  const peer = startPeer?.() ?? null;
  try {
    await proposalsPerSecond(group, 256, 500_000);
    const many: number[] = [];
    const one: number[] = [];
    const peerSamples = { many: [] as number[], one: [] as number[] };
    for (let round = 1; round <= rounds; round++) {
      many.push(await proposalsPerSecond(group, 256, 1_000_000));
      one.push(await proposalsPerSecond(group, 1, 100_000));
      progress(
        `raft, round ${round} of ${rounds}: ${show(many)}/s at 256 in flight, ${show(one)}/s at one`,
      );
      if (peer === null) continue;
      // The arguments are threads, clients and writes. Many clients are fastest on one thread, a
      // single client on two.
      peerSamples.many.push(await peer.round("1 256 1000000"));
      peerSamples.one.push(await peer.round("2 1 50000"));
      progress(
        `openraft: ${show(peerSamples.many)}/s at 256 in flight, ${show(peerSamples.one)}/s at one`,
      );
    }
    const growth = await heapGrowth(group, progress);
    return [
      createRow({
        name: "raft/proposals-256-in-flight",
        unit: "1/s",
        better: "more",
        samples: many,
        ...(peer !== null && { goalRatio: 0.85 }),
        peer: measuredOrPublished(published.many, "openraft 0.10", peerSamples.many),
      }),
      createRow({
        name: "raft/proposals-1-in-flight",
        unit: "1/s",
        better: "more",
        samples: one,
        ...(peer !== null && { goalRatio: 2 }),
        peer: measuredOrPublished(published.one, "openraft 0.10", peerSamples.one),
      }),
      createRow({
        name: "raft/heap-growth-over-10-million-entries",
        unit: "MiB",
        better: "less",
        samples: [growth],
        goal: 16,
      }),
    ];
  } finally {
    await Promise.all([group.close(), peer?.close()]);
  }
}

const show = (samples: readonly number[]): string =>
  Math.round(samples.at(-1) ?? 0).toLocaleString("en");

/** Measures the heap growth in MiB over ten million entries, after a warm-up of one million. */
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
