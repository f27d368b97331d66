import { isRejection } from "../types/state-machine.js";

/**
 * Sends a request, and sends a second one if the first calls `onHedgeDelay`. The earlier response
 * wins. The first request continues, since it may only be slow. A failure of the second is ignored
 * unless it is a rejection. Use only for read-only requests. Source: Dean and Barroso, "The Tail at
 * Scale".
 */
export function withHedging<Value>(
  send: (onHedgeDelay: () => void) => Promise<Value>,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    let isHedged = false;
    const hedge = (): void => {
      if (isHedged) return;
      isHedged = true;
      send(hedge).then(resolve, (error: unknown) => {
        if (isRejection(error)) reject(error);
      });
    };
    send(hedge).then(resolve, reject);
  });
}
