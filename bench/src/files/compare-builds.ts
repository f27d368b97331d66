import { createRow, type Figure, type Row } from "../row.ts";

/** The clusters of Octopii that a row compares. */
export type BuildName = "this build" | "control" | "baseline";

/**
 * Returns a row against the control and one against the baseline, for those that have samples.
 * @param baselineGoal - The goal for the ratio to a baseline of release 0.1.0.
 */
export function compareBuilds(
  figure: Pick<Figure, "name" | "unit" | "better">,
  findSamples: (build: BuildName) => readonly number[] | undefined,
  baselineGoal?: number,
): Row[] {
  const samples = findSamples("this build") ?? [];
  return (["control", "baseline"] as const).flatMap((other) => {
    const theirs = findSamples(other);
    if (theirs === undefined) return [];
    const goalRatio = other === "baseline" ? baselineGoal : undefined;
    const peer = { name: other, samples: theirs };
    return createRow({ ...figure, name: `${figure.name}-vs-${other}`, samples, peer, goalRatio });
  });
}
