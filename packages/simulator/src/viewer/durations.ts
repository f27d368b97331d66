import type { RunRecord } from "../run/narrator.js";

/**
 * When each message that was sent was received, if ever. Messages carry no numbers: of several that are equal in every word, the latest that can
 * have arrived are taken to have, in their order.
 */
export function arrivalsOf(records: readonly RunRecord[]): Map<RunRecord, number> {
  const arrivals = new Map<RunRecord, number>();
  const unexplained = new Map<string, number[]>();
  for (const record of records.toReversed()) {
    const { time, node, kind, detail, peer } = record;
    if (kind.startsWith("received:")) {
      const key = `${peer} ${node} ${detail}`;
      unexplained.set(key, [...(unexplained.get(key) ?? []), time]);
    } else if (kind.startsWith("sent:")) {
      const arrival = unexplained.get(`${node} ${peer} ${detail}`)?.shift();
      if (arrival !== undefined) arrivals.set(record, arrival);
    }
  }
  return arrivals;
}

/** A fault that lasts: `[from, to, what]`. */
export type Period = [number, number, string];

/** Strokes that are undone after the time that was drawn for them. */
const timed = /^strike:(latency|narrowPath|diskFull|tooManyFiles)$/;
/** Strokes that hold until the next of their kind. */
const standing = /^strike:(loss|duplication)$/;

/** Partitions, clogs, and the times in which links and disks misbehave. */
export function periodsOf(records: readonly RunRecord[], end: number): Period[] {
  const calm = records.find(({ kind }) => kind === "aftermath")?.time ?? end;
  const periods: Period[] = [];
  const close = (what: string, time: number): void => {
    const open = periods.find(([, to, name]) => name === what && to > time);
    if (open !== undefined) open[1] = time;
  };
  for (const { time, node, kind, detail } of records) {
    const name = kind.slice(kind.indexOf(":") + 1);
    if (kind === "net:fault") periods.push([time, end, String(detail)]);
    else if (kind === "net:heal") close(String(detail), time);
    else if (kind === "disk:stall")
      periods.push([time, Math.min(end, time + Number(detail)), `slowDisk ${node}`]);
    else if (timed.test(kind) && detail !== 0)
      periods.push([time, Math.min(calm, time + Number(detail)), `${name} ${node}`]);
    else if (standing.test(kind)) {
      close(name, time);
      if (detail !== 0) periods.push([time, calm, name]);
    }
  }
  return periods;
}
