import { getErrorCode } from "@octopii/common";
import type { Connection, Scheduler, Timer, Transport } from "@octopii/interfaces";
import { closeCodes } from "./close-codes.ts";

/**
 * Whether a dial failed because nothing listens on the port. An unreachable host does not count.
 */
export function isRefused(error: unknown): boolean {
  return getSystemCode(error) === "ECONNREFUSED";
}

function getSystemCode(error: unknown): unknown {
  return error instanceof Error ? getErrorCode(error.cause) : undefined;
}

/**
 * Dials, and retries once after a reset. A dying process may close its connections before its
 * listener, which then resets the redial instead of refusing it.
 */
export function connectAfterReset(
  transport: Transport,
  address: string,
  signal: AbortSignal,
): Promise<Connection> {
  return transport.connect(address, { signal }).catch((error: unknown) => {
    if (getSystemCode(error) !== "ECONNRESET" && getSystemCode(error) !== "EPIPE") throw error;
    return transport.connect(address, { signal });
  });
}

/**
 * Dials a member. While the dial gets no response, a second one is restarted every `intervalMs`,
 * which resolves the host name again. The first continues, because the link may just be slow. The
 * first result of either settles the call.
 */
export function connectToPeer(
  { transport, scheduler }: { readonly transport: Transport; readonly scheduler: Scheduler },
  address: string,
  signal: AbortSignal,
  intervalMs: number,
): Promise<Connection> {
  return new Promise((resolve, reject) => {
    let timer: Timer | null = null;
    let second: AbortController | null = null;
    const stop = (): void => {
      timer?.cancel();
      first.abort();
      second?.abort();
      signal.removeEventListener("abort", onAbort);
    };
    const fail = (error: unknown): void => {
      stop();
      reject(error);
    };
    const onAbort = (): void => fail(signal.reason);
    const start = (): AbortController => {
      const dial = new AbortController();
      connectAfterReset(transport, address, dial.signal).then(
        (connection) => {
          if (dial.signal.aborted) return connection.close(closeCodes.superseded, "dial cancelled");
          stop();
          resolve(connection);
        },
        (error: unknown) => {
          if (!dial.signal.aborted) fail(error);
        },
      );
      timer = scheduler.setTimer(intervalMs, () => {
        second?.abort();
        second = start();
      });
      return dial;
    };
    const first = start();
    signal.addEventListener("abort", onAbort);
  });
}
