import { closeSync, fsyncSync, openSync } from "node:fs";
import type { MessagePort } from "node:worker_threads";
import { openBlockingFile } from "./blocking-file.ts";
import { bufferedFiles } from "./buffered-files.ts";
import { describeError } from "./callbacks.ts";
import { DirectLogFiles, type LogStep } from "./log-files.ts";
import { accessFlags } from "./node-file.ts";
import { renameSync } from "./retry-while-busy.ts";

/**
 * A job, or the handle for the write that is in {@link SharedWrite}. Further shared writes to that
 * handle need no message.
 */
export type LogRequest = readonly LogStep[] | string;

/** Null for a shared write that succeeded. Replies have the order of the requests. */
export type LogReply = null | {
  readonly error?: object;
  /** The thread's `bufferedFiles`. */
  readonly buffered: readonly number[];
};

/** Shared memory for one write, which saves an allocation and a structured clone. */
export interface SharedWrite {
  /** The position in the file, and the length. */
  readonly range: Float64Array;
  readonly bytes: Uint8Array;
  /** The number of requests so far, with or without a message. It wraps around. */
  readonly requestCount: Int32Array;
  /** 1 if the next request is a shared write without a message. The thread resets it. */
  readonly isWriteDue: Int32Array;
}

async function syncDirectory(path: string): Promise<void> {
  const descriptor = openSync(path, accessFlags.read);
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * The thread's side of a `LogThread`. Every call blocks, since threads share libuv's pool.
 *
 * Receiving a message costs more CPU time than a small write. Between requests, the thread
 * therefore sleeps on `requestCount`, and returns to its event loop only to fetch a message.
 */
export function serveLog(port: MessagePort, shared: SharedWrite): void {
  const { range, bytes, requestCount, isWriteDue } = shared;
  const files = new DirectLogFiles({
    open: openBlockingFile,
    rename: async (from, to) => renameSync(from, to),
    syncDirectory,
  });
  let servedCount = 0;
  let handle = "";

  /** Waits for the next request. Returns null if it has a message. */
  const waitForWrite = (): string | null => {
    for (;;) {
      const count = Atomics.load(requestCount, 0);
      // A message is counted after it is sent, so the count can be behind the served requests.
      if (((count - servedCount) | 0) > 0) break;
      Atomics.wait(requestCount, 0, count);
    }
    return Atomics.exchange(isWriteDue, 0, 0) === 1 ? handle : null;
  };

  const serve = async (first: LogRequest): Promise<void> => {
    for (let request: LogRequest | null = first; request !== null; request = waitForWrite()) {
      let reply: LogReply = null;
      try {
        if (typeof request === "string") {
          handle = request;
          await files.write(handle, [bytes.subarray(0, range[1])], range[0] as number);
        } else {
          await files.run(request);
          reply = { buffered: [...bufferedFiles] };
        }
      } catch (error) {
        reply = { error: describeError(error), buffered: [...bufferedFiles] };
      }
      servedCount = (servedCount + 1) | 0;
      port.postMessage(reply);
    }
  };
  let last = Promise.resolve();
  port.on("message", (request: LogRequest) => {
    last = last.then(() => serve(request));
  });
}
