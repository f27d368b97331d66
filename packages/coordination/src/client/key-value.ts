import { toEntry } from "../module/keys.js";
import type { CoordinationStore } from "./host.js";
import type { KeyValue, WatchOptions } from "./types.js";

/** Maps the key-value API to the module's handlers, whose schemas validate the arguments. */
export function createKeyValue(store: CoordinationStore): KeyValue {
  const { commands, queries } = store;
  return {
    get: (key, options) => queries.kvGet(key, options),
    put(key, value, options) {
      if (!("lease" in Object(options))) return commands.kvPut({ key, value }, options);
      const { lease, ...rest } = options ?? {};
      return commands.kvPut({ key, value, lease }, rest);
    },
    delete: (key, options) => commands.kvDelete(key, options),
    async range(range, options) {
      const { keys, rows, cursor, revision } = await queries.kvRange(range ?? {}, options);
      const entries = rows.map((row, index) => toEntry(keys[index] as string, row));
      return { entries, cursor, revision };
    },
    deleteRange: (range, options) => commands.kvDeleteRange(range, options),
    transaction: (transaction, options) => commands.kvTransaction(transaction, options),
    watch(options?: WatchOptions<boolean>) {
      const changes = store.watch("kv", options);
      return (async function* () {
        for await (const { revision, key, value } of changes)
          yield key === undefined
            ? { revision }
            : { revision, key, entry: value && toEntry(key, value) };
      })() as AsyncIterable<never>;
    },
  };
}
