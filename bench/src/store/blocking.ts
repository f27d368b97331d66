import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { createRow, type Row } from "../row.ts";
import { type PlannedNode, planCluster, readSize, withDirectory } from "./cluster.ts";
import { type EngineName, fill, type RowsNode, startRowsNode, toKey } from "./rows-store.ts";

const timeoutMs = 120_000;

interface Block {
  readonly ms: number;
  /** Major page faults. LMDB reads a page that is not cached on the event loop's thread. */
  readonly faults: number;
}

/** Measures the longest event-loop block during a snapshot and a restore. */
export async function benchStoreBlocking(): Promise<Row[]> {
  const count = readSize("OCTOPII_BENCH_ROWS", 1_000_000);
  const rows: Row[] = [];
  for (const engine of ["lmdb", "memory"] as const) {
    console.error(`store: ${count} rows in ${engine}`);
    const blocks = await withDirectory((directory) => measureEngine(directory, engine, count));
    for (const [operation, { ms, faults }] of Object.entries(blocks)) {
      console.error(`store: ${operation} ${Math.round(ms)} ms, ${faults} major page faults`);
      const name = `store/longest-block-${operation}-${engine}`;
      rows.push(createRow({ name, unit: "ms", better: "less", samples: [ms], goal: 50 }));
    }
  }
  return rows;
}

async function measureEngine(
  directory: string,
  engine: EngineName,
  count: number,
): Promise<Record<string, Block>> {
  const [first, second] = (await planCluster({ directory, size: 2 })).nodes as [
    PlannedNode,
    PlannedNode,
  ];
  // A node that lists only itself creates a cluster, but must restart with a longer list to grow.
  const alone = await startRowsNode({ ...first, members: first.members.slice(0, 1) }, engine);
  await alone.queries.has(toKey(0), { timeoutMs });
  await alone.close();
  // Without trailing entries, a new member can catch up only from the snapshot.
  const leader = await startRowsNode({ ...first, trailingEntries: 0 }, engine);
  let learner: RowsNode | undefined;
  try {
    await fill(leader, count);
    const snapshot = await measureLongestBlock(() => leader.cluster.snapshot({ timeoutMs }));
    const join = first.members[0]?.address as string;
    const restore = await measureLongestBlock(async () => {
      learner = await startRowsNode({ ...second, join }, engine);
      while (learner.cluster.status().appliedIndex < leader.cluster.status().commitIndex)
        await sleep(20);
      if (!(await learner.queries.has(toKey(count - 1), { timeoutMs })))
        throw new Error("The new member did not receive the last row.");
    });
    return { snapshot, restore };
  } finally {
    await learner?.close();
    await leader.close();
  }
}

async function measureLongestBlock(run: () => Promise<unknown>): Promise<Block> {
  // Otherwise the garbage of the previous step would be counted.
  globalThis.gc?.();
  const { majorPageFault } = process.resourceUsage();
  const delays = monitorEventLoopDelay({ resolution: 1 });
  delays.enable();
  // The histogram records the time between two ticks, so it needs one before and one after.
  await sleep(5);
  await run();
  await sleep(5);
  delays.disable();
  return { ms: delays.max / 1e6, faults: process.resourceUsage().majorPageFault - majorPageFault };
}
