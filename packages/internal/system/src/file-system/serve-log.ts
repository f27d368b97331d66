import { closeSync, fsyncSync, openSync } from "node:fs";
import type { MessagePort } from "node:worker_threads";
import { openBlockingFile } from "./blocking-file.ts";
import { bufferedFiles } from "./buffered-files.ts";
import { describeError } from "./callbacks.ts";
import { DirectLogFiles, type LogStep } from "./log-files.ts";
import { accessFlags } from "./node-file.ts";
import { renameSync } from "./retry-while-busy.ts";

/** A job, or the handle for the write that is in {@link SharedWrite}. */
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
}

async function syncDirectory(path: string): Promise<void> {
  const descriptor = openSync(path, accessFlags.read);
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** The thread's side of a `LogThread`. Every call blocks, since threads share libuv's pool. */
export function serveLog(port: MessagePort, { range, bytes }: SharedWrite): void {
  const files = new DirectLogFiles({
    open: openBlockingFile,
    rename: async (from, to) => renameSync(from, to),
    syncDirectory,
  });
  const serve = async (request: LogRequest): Promise<void> => {
    let reply: LogReply = null;
    try {
      if (typeof request === "string")
        await files.write(request, [bytes.subarray(0, range[1])], range[0] as number);
      else {
        await files.run(request);
        reply = { buffered: [...bufferedFiles] };
      }
    } catch (error) {
      reply = { error: describeError(error), buffered: [...bufferedFiles] };
    }
    port.postMessage(reply);
  };
  let last = Promise.resolve();
  port.on("message", (request: LogRequest) => {
    last = last.then(() => serve(request));
  });
}
