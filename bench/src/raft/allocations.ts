import { type HeapProfiler, Session } from "node:inspector/promises";
import { createRow, type Row } from "../row.js";
import { type Group, openGroup, proposalsPerSecond } from "./group.js";

const proposals = 500_000;
/** The average number of bytes between samples. Gives roughly ten thousand samples per run. */
const samplingInterval = 32_768;
const maxLines = 15;

/**
 * Measures the bytes allocated per proposal across three replicas, by function, including objects
 * that were collected.
 */
export async function benchRaftAllocations(progress: (line: string) => void): Promise<Row[]> {
  const group = await openGroup();
  const rows: Row[] = [];
  try {
    await proposalsPerSecond(group, 256, proposals);
    for (const inFlight of [256, 1]) {
      const places = await allocatedBy(group, inFlight);
      const total = [...places.values()].reduce((sum, bytes) => sum + bytes, 0);
      progress(`raft, ${inFlight} in flight: ${Math.round(total)} bytes per proposal, of which`);
      const largest = [...places].sort(([, a], [, b]) => b - a).slice(0, maxLines);
      for (const [place, bytes] of largest)
        progress(`  ${Math.round(bytes).toString().padStart(6)}  ${place}`);
      rows.push(
        createRow({
          name: `raft/bytes-allocated-${inFlight}-in-flight`,
          unit: "B",
          better: "less",
          samples: [total],
        }),
      );
    }
  } finally {
    await group.close();
  }
  return rows;
}

/** @returns Bytes per proposal, by allocating function. */
async function allocatedBy(group: Group, inFlight: number): Promise<Map<string, number>> {
  const session = new Session();
  session.connect();
  await session.post("HeapProfiler.startSampling", {
    samplingInterval,
    includeObjectsCollectedByMajorGC: true,
    includeObjectsCollectedByMinorGC: true,
  });
  await proposalsPerSecond(group, inFlight, proposals);
  const { profile } = await session.post("HeapProfiler.stopSampling");
  session.disconnect();
  const places = new Map<string, number>();
  const add = ({ callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode): void => {
    const { functionName, url, lineNumber } = callFrame;
    const file = url.split("/").slice(-3).join("/");
    const place = `${functionName || "(anonymous)"}${file === "" ? "" : `, ${file}:${lineNumber + 1}`}`;
    places.set(place, (places.get(place) ?? 0) + selfSize / proposals);
    for (const child of children) add(child);
  };
  add(profile.head);
  return places;
}
