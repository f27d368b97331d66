/** A connection between two ends in this process, and the three workloads measured on it. */
export interface Wire {
  /** Sends `bytes` one way in 64 KiB writes. Resolves when the receiver has read them all. */
  bulk(bytes: number): Promise<void>;
  /**
   * Makes `count` sequential 64-byte round trips on one stream. Returns their times in
   * milliseconds.
   */
  echo(count: number): Promise<number[]>;
  /**
   * Makes `count` calls, `inFlight` at a time, each on its own stream with a 64-byte request and
   * response.
   */
  calls(count: number, inFlight: number): Promise<void>;
  close(): Promise<void>;
}

export const pieceBytes: number = 64 * 1024;
export const messageBytes = 64;

/**
 * Runs `count` calls, `inFlight` at a time. `call` starts one and calls `done` when it completes.
 */
export function inParallel(
  count: number,
  inFlight: number,
  call: (done: () => void) => void,
): Promise<void> {
  return new Promise((resolve) => {
    let started = 0;
    let ended = 0;
    const next = (): void => {
      if (started >= count) return;
      started += 1;
      call(() => {
        ended += 1;
        if (ended === count) resolve();
        else next();
      });
    };
    for (let i = 0; i < inFlight; i += 1) next();
  });
}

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
