import { isRejection } from "../types/state-machine.js";

/**
 * Asks, and once more when the first asking reports silence; the earlier answer counts. The first goes on, for it may be merely slow, and only
 * its failure is the call's. For what changes nothing. Source: Dean and Barroso, "The Tail at Scale", hedged requests.
 */
export function hedged<Value>(ask: (onSilence: () => void) => Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    let isHedged = false;
    const hedge = (): void => {
      if (isHedged) return;
      isHedged = true;
      ask(hedge).then(resolve, (error: unknown) => {
        if (isRejection(error)) reject(error);
      });
    };
    ask(hedge).then(resolve, reject);
  });
}
