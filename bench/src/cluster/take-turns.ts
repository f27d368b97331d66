import { createRow, type Figure, type Row } from "../row.ts";
import { readSettings, type Settings } from "./settings.ts";

/** How the contenders of one comparison are measured. */
export interface Turns<Contender, Result> {
  readonly contenders: readonly Contender[];
  /** Runs one contender for `durationMs`. A measurement of a fixed amount of work ignores it. */
  measure(contender: Contender, durationMs: number): Promise<Result>;
  /** Waits for the work that a turn leaves behind. This time does not count as warming up. */
  settle?(contender: Contender): Promise<unknown>;
}

const maxSliceMs = 1_000;

/**
 * Runs each contender for at least `warmUpMs`, in slices. If each warmed up in one piece, the first
 * would be idle while the others do, and two clusters of one build then differ by up to a third.
 * The contender that has run least gets the next slice, so that all end together, even if their
 * slices differ in length.
 */
export async function warmUp<Contender>(
  { contenders, measure, settle }: Turns<Contender, unknown>,
  { roundMs, warmUpMs }: Settings,
): Promise<void> {
  const progress = contenders.map((contender) => ({ contender, spentMs: 0 }));
  for (;;) {
    const [next] = progress.toSorted((a, b) => a.spentMs - b.spentMs);
    if (next === undefined || next.spentMs >= warmUpMs) return;
    const startedAt = performance.now();
    await measure(next.contender, Math.min(roundMs, maxSliceMs));
    next.spentMs += performance.now() - startedAt;
    await settle?.(next.contender);
  }
}

/** Returns each contender's result in each round. Every round starts with another contender. */
export async function runRounds<Contender, Result>(
  { contenders, measure, settle }: Turns<Contender, Result>,
  { rounds, roundMs }: Settings,
): Promise<Result[][]> {
  const series = contenders.map((contender) => ({ contender, results: [] as Result[] }));
  for (let round = 0; round < rounds; round++) {
    const first = round % series.length;
    for (const { contender, results } of [...series.slice(first), ...series.slice(0, first)]) {
      results.push(await measure(contender, roundMs));
      await settle?.(contender);
    }
  }
  return series.map(({ results }) => results);
}

/** Calls {@link warmUp}, and then {@link runRounds}. */
export async function takeTurns<Contender, Result>(
  turns: Turns<Contender, Result>,
  settings: Settings = readSettings(),
): Promise<Result[][]> {
  await warmUp(turns, settings);
  return runRounds(turns, settings);
}

/** Measures one round of a system. */
type Measure = (durationMs: number) => Promise<number>;

/** Compares Octopii with one peer. A peer that is missing has no `measure`. */
export async function alternate(
  figure: Omit<Figure, "samples" | "peer">,
  measureOurs: Measure,
  peer: { readonly name: string; readonly measure: Measure | null | undefined },
  settings: Settings = readSettings(),
): Promise<Row> {
  console.error(figure.name);
  const contenders = peer.measure ? [measureOurs, peer.measure] : [measureOurs];
  const [samples = [], theirs = []] = await takeTurns(
    { contenders, measure: (run, durationMs) => run(durationMs) },
    settings,
  );
  return createRow({ ...figure, samples, peer: { name: peer.name, samples: theirs } });
}
