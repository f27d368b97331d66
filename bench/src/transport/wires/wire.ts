/** A connection between two ends in this process, and the two workloads measured on it. */
export interface Wire {
  /** Sends `bytes` one way in 64 KiB writes. Resolves when the receiver has read them all. */
  bulk(bytes: number): Promise<void>;
  /**
   * Makes `count` sequential 64-byte round trips on one stream. Returns their times in
   * milliseconds.
   */
  echo(count: number): Promise<number[]>;
  close(): Promise<void>;
}

export const pieceBytes: number = 64 * 1024;
export const messageBytes = 64;

/**
 * Times `count` sequential round trips.
 * @param begin - Receives the callback to call on each response, and returns the function that
 *   sends a request.
 */
export function timeRoundTrips(
  count: number,
  begin: (onResponse: () => void) => () => void,
): Promise<number[]> {
  return new Promise((resolve) => {
    const times: number[] = [];
    let startedAt = 0;
    const send = begin(() => {
      times.push(performance.now() - startedAt);
      if (times.length === count) return resolve(times);
      startedAt = performance.now();
      send();
    });
    startedAt = performance.now();
    send();
  });
}
