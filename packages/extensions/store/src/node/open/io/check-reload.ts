import type { Logger } from "@octopii/interfaces";
import { endOfKeys } from "../../../data/encoding/keys.ts";
import type { EngineReader } from "../../../data/engine/engine.ts";
import { checkCopy } from "../../admin/check/check-schema.ts";
import type { Application } from "./candidate.ts";

/** These limits keep a reload fast, because the check blocks the event loop. */
const maxCopyBytes = 4 * 1024 * 1024;
const maxMigrationMs = 5_000;

/** Logs the harm that reloaded code does to a node's rows. It copies them before it returns. */
export async function checkReload(
  { definition, options: { maxEntryBytes } }: Application,
  rows: EngineReader,
  logger: Logger,
): Promise<void> {
  const copied: [string, Uint8Array][] = [];
  let bytes = 0;
  for (const row of rows.range("", endOfKeys, false)) {
    bytes += row[0].length + row[1].length;
    if (bytes > maxCopyBytes)
      return logger.info({ maxCopyBytes }, "Reload not checked; run octopii schema check");
    copied.push(row);
  }
  async function* readRows() {
    yield copied;
  }
  const source = { readRows, createdAt: Date.now() };
  const { findings } = await checkCopy(definition, source, { maxEntryBytes, maxMigrationMs });
  for (const { isHarmful, name, message, examples } of findings)
    if (isHarmful)
      logger.warn({ finding: name, detail: message, examples }, "Schema check found harm");
}
