import type { NodeId } from "@octopii/interfaces";

/**
 * Runs `agrees` for all voters at once, and returns true as soon as it has for a majority, so that
 * a silent voter causes no delay.
 * @param agrees - Must settle in bounded time. A rejection means no.
 */
export function hasMajority(
  voters: readonly NodeId[],
  agrees: (voter: NodeId) => Promise<boolean>,
): Promise<boolean> {
  return new Promise((resolve) => {
    let count = 0;
    const calls = voters.map(async (voter) => {
      if (await agrees(voter)) count++;
      if (count > voters.length / 2) resolve(true);
    });
    void Promise.allSettled(calls).then(() => resolve(false));
  });
}
