/** One benchmark result and its peer's, as written by `pnpm bench --record`. */
export interface Row {
  /** `group/measurement`. Stable across releases. */
  readonly name: string;
  /** The median of `samples`. */
  readonly value: number;
  readonly unit: string;
  /** The peer's name and version, or null if there is no peer. */
  readonly peer: string | null;
  readonly peerValue: number | null;
  /**
   * Our figure divided by the peer's. For interleaved rounds it is the median of the per-round
   * ratios, which is robust against drift in the machine's speed.
   */
  readonly ratio: number | null;
  /** The absolute goal in `unit`, or null if there is none. */
  readonly goal: number | null;
  /** The goal for `ratio`, or null if there is none. */
  readonly goalRatio: number | null;
  readonly better: "more" | "less";
  /** Null if there is no goal or the peer is missing. */
  readonly met: boolean | null;
  readonly samples: readonly number[];
}

/** The measurements from which a {@link Row} is computed. */
export type Figure = Pick<Row, "name" | "unit" | "samples" | "better"> & {
  readonly goal?: number;
  /** Requires one interleaved peer sample for each of ours. */
  readonly goalRatio?: number | undefined;
  readonly peer?: { readonly name: string } & (
    | { readonly value: number | null }
    | { readonly samples: readonly number[] }
  );
};

/** Fails the run unless `count` is 0. The benchmark goes on, so that its figures are not lost. */
export function expectNone(count: number, what: string): void {
  if (count === 0) return;
  console.error(`FAILED: ${count} ${what}.`);
  process.exitCode = 1;
}

/** Computes the median, the ratio and whether the goal was met. */
export function createRow({ name, unit, samples, better, goal, goalRatio, peer }: Figure): Row {
  const value = median(samples);
  const { peerValue, ratio } = compareWithPeer(samples, peer);
  const isMissing = peer !== undefined && peerValue === null;
  const [reached, wanted] = goalRatio === undefined ? [value, goal ?? null] : [ratio, goalRatio];
  const met =
    reached === null || wanted === null || isMissing
      ? null
      : better === "more"
        ? reached >= wanted
        : reached <= wanted;
  return {
    name,
    value,
    unit,
    peer: peer?.name ?? null,
    peerValue,
    ratio,
    goal: goal ?? null,
    goalRatio: goalRatio ?? null,
    better,
    met,
    samples,
  };
}

function compareWithPeer(
  samples: readonly number[],
  peer: Figure["peer"],
): Pick<Row, "peerValue" | "ratio"> {
  if (peer === undefined) return { peerValue: null, ratio: null };
  if ("value" in peer)
    return {
      peerValue: peer.value,
      ratio: peer.value === null ? null : median(samples) / peer.value,
    };
  if (peer.samples.length === 0) return { peerValue: null, ratio: null };
  if (peer.samples.length !== samples.length)
    throw new Error(`${peer.name} has ${peer.samples.length} samples; expected ${samples.length}.`);
  return {
    peerValue: median(peer.samples),
    ratio: median(samples.map((sample, round) => sample / (peer.samples[round] as number))),
  };
}

export function median(samples: readonly number[]): number {
  const sorted = [...samples].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : (upper + (sorted[middle - 1] ?? Number.NaN)) / 2;
}
