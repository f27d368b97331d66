import {
  anArray,
  aUint8Array,
  checkArgument,
  concatBytes,
  integer,
  isThenable,
  rule,
} from "@octopii/common";
import type { BatchOperation, Payload, WriteAheadLog } from "@octopii/interfaces";
import type { LogStorage } from "@octopii/raft";

const anIndex = integer(1);
const aPromise = rule("a Promise that resolves when the data is on stable storage", isThenable);

/**
 * Validates the results of a log that the dependency `openLog` has opened, and shares no buffer
 * with it. Walrus needs neither, so it does not pay for them.
 */
export function adaptCustomLog(wal: WriteAheadLog): WriteAheadLog & Pick<LogStorage, "medium"> {
  return {
    medium: wal,
    ...(wal.config !== undefined && { config: wal.config }),
    appendBatch(operations) {
      const appended = wal.appendBatch(operations.map(joinPayloads));
      // Raft takes `undefined` for a write that is already durable, and would acknowledge it.
      checkArgument("The custom log's appendBatch()", "its result", appended, aPromise);
      return appended;
    },
    async read(topic, from, options) {
      const call = "The custom log's read()";
      const records = await wal.read(topic, from, options);
      checkArgument(call, "its result", records, anArray);
      return records.map(({ index, payload }) => {
        checkArgument(call, "an entry's index", index, anIndex);
        checkArgument(call, "an entry's payload", payload, aUint8Array);
        // The log may reuse its buffer for the next read, while Raft still holds this entry.
        return { index, payload: new Uint8Array(payload) };
      });
    },
    bounds(topic) {
      const range = wal.bounds(topic);
      checkArgument("The custom log's bounds()", "first", range?.first, anIndex);
      checkArgument("The custom log's bounds()", "next", range.next, anIndex);
      return range;
    },
    status: () => wal.status(),
    close: () => wal.close(),
  };
}

/** `Buffer.from()` accepts a payload in parts too, but turns each part into a single zero byte. */
function joinPayloads(operation: BatchOperation): BatchOperation {
  if (!("append" in operation)) return operation;
  const join = (payload: Payload) => concatBytes([payload].flat());
  return { ...operation, append: operation.append.map(join) };
}
