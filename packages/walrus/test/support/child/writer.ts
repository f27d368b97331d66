/**
 * Appends to a log until it is killed. Eight writers share each fsync. A writer prints each
 * acknowledgement before its next append. Argument: the directory.
 */
import { writeSync } from "node:fs";
import { openWalrus } from "../../../src/index.ts";
import { createEntry } from "../writer-entries.ts";

const pause = new Int32Array(new SharedArrayBuffer(4));
const log = await openWalrus({ directory: process.argv[2] ?? "", segmentBytes: 64 * 1024 });
print(`ready ${log.status().recovery.tornBytes}\n`);

/**
 * Uses one system call, so that a kill never splits a line. Retries while a full pipe returns
 * EAGAIN.
 */
function print(line: string): void {
  for (;;) {
    try {
      writeSync(1, line);
      return;
    } catch (error) {
      if ((error as { code?: unknown }).code !== "EAGAIN") throw error;
      Atomics.wait(pause, 0, 0, 1);
    }
  }
}

async function write(topic: string): Promise<void> {
  for (;;) {
    const { next } = log.bounds(topic);
    const index = await log.append(topic, createEntry(topic, next));
    if (index !== next) throw new Error(`got entry ${index} of ${topic} instead of ${next}`);
    print(`${topic} ${index}\n`);
    // Truncate the front, so that some kills hit a segment removal.
    if (index % 400 === 0) {
      await log.truncateFront(topic, index - 300);
      print(`${topic} front ${index - 300}\n`);
    }
  }
}

await Promise.all(Array.from({ length: 8 }, (_, at) => write(`topic ${at}`)));
