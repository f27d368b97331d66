import type { RunRecord } from "../run/tracer.js";

/**
 * Returns the arrival time of each sent message that was received. Messages have no IDs, so among
 * identical messages the latest possible ones are assumed to have arrived, in order.
 */
export function matchArrivals(records: readonly RunRecord[]): Map<RunRecord, number> {
  const arrivals = new Map<RunRecord, number>();
  const unmatched = new Map<string, number[]>();
  for (const record of records.toReversed()) {
    const { time, node, kind, detail, peer } = record;
    if (kind.startsWith("received:")) {
      const key = `${peer} ${node} ${detail}`;
      unmatched.set(key, [...(unmatched.get(key) ?? []), time]);
    } else if (kind.startsWith("sent:")) {
      const arrival = unmatched.get(`${node} ${peer} ${detail}`)?.shift();
      if (arrival !== undefined) arrivals.set(record, arrival);
    }
  }
  return arrivals;
}

/** A fault with a duration: `[from, to, label]`. */
export type Period = [number, number, string];

/** Faults that end after their duration. */
const timed = /^inject:(latency|mtuBlackhole|diskFull|tooManyFiles)$/;
/** Faults that last until the next one of the same kind. */
const untilNext = /^inject:(loss|duplication)$/;

/** Returns the periods of partitions, clogs, and link and disk faults. */
export function findFaultPeriods(records: readonly RunRecord[], end: number): Period[] {
  const faultsEnd = records.find(({ kind }) => kind === "recovery")?.time ?? end;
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
      periods.push([time, Math.min(faultsEnd, time + Number(detail)), `${name} ${node}`]);
    else if (untilNext.test(kind)) {
      close(name, time);
      if (detail !== 0) periods.push([time, faultsEnd, name]);
    }
  }
  return periods;
}
