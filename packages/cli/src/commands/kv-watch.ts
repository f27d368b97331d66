import { createCoordinator, type KeyValueEvent } from "@octopii/coordination";
import type { StoreCall } from "../cluster-command.js";
import { usageError } from "../command.js";
import { toBytes } from "../coordination-client.js";
import { Interruption } from "../interruption.js";
import { writeAndDrain } from "../output.js";
import { runQuery } from "../requests.js";

/** The options of `octopii kv watch`. */
export interface WatchRange {
  readonly afterRevision?: number;
  readonly afterKey?: string;
  readonly count?: number;
}

/** Prints changes until `count` is reached, the reader closes the pipe, or a signal arrives. */
export async function watchKeys(
  prefix: string,
  { afterRevision, afterKey, count }: WatchRange,
  { client, timeoutMs, json, io }: StoreCall,
): Promise<void> {
  if (afterKey !== undefined && afterRevision === undefined)
    throw usageError("--after-key requires --after-revision");
  const { kv } = createCoordinator(client);
  const interruption = new Interruption("Interrupted.");
  const { signal } = interruption;
  try {
    // A watch retries forever, so a read first reports an unreachable cluster.
    const { revision } = await runQuery(
      (ms) => kv.range({ lt: "", limit: 1 }, { timeoutMs: ms, signal }),
      { timeoutMs },
    );
    const start = afterRevision ?? revision;
    if (!json) io.stderr.write(`Watching after revision ${start}.\n`);
    let printed = 0;
    for await (const event of kv.watch({ prefix, afterRevision: start, afterKey, signal })) {
      const line = json ? toJson(event) : toText(event);
      if (!(await writeAndDrain(io.stdout, `${line}\n`)) || ++printed === count) return;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    interruption.release();
  }
}

function toJson({ revision, key, entry }: KeyValueEvent): string {
  return JSON.stringify({ revision, key, value: entry ? toBytes(entry).toString("base64") : null });
}

function toText({ revision, key, entry }: KeyValueEvent): string {
  return entry === undefined
    ? `${revision} del ${JSON.stringify(key)}`
    : `${revision} put ${JSON.stringify(key)} ${JSON.stringify(toBytes(entry).toString())}`;
}
