/**
 * Sends a request, and sends a second one if the first calls `onHedgeDelay`. The earlier response
 * wins. The first request continues, since it may only be slow. A failure of the second is ignored
 * unless `isFinal` returns true. Use only for read-only requests. Source: Dean and Barroso, "The
 * Tail at Scale".
 */
export function withHedging<Value>(
  send: (onHedgeDelay: () => void) => Promise<Value>,
  isFinal: () => boolean,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    let isHedged = false;
    const hedge = (): void => {
      if (isHedged) return;
      isHedged = true;
      send(hedge).then(resolve, (error: unknown) => {
        if (isFinal()) reject(error);
      });
    };
    send(hedge).then(resolve, reject);
  });
}
