import { hash } from "node:crypto";
import type { CommandOptions } from "@octopii/store";
import type { KeyRange } from "../module/types.ts";
import type { CoordinationStore } from "./host.ts";

const maxPageKeys = 1_000;

/** Implements `KeyValue.deleteRange`, with one command for each page. */
export async function deleteRange(
  { commands }: CoordinationStore,
  range: KeyRange,
  options: CommandOptions | undefined,
): Promise<{ deleted: number; more: boolean }> {
  // The first command gets the arguments unchanged, so that it validates them.
  let { deleted, more } = await commands.kvDeletePage(range, options);
  const maxKeys = range.limit ?? Infinity;
  while (more && deleted < maxKeys) {
    const limit = Math.min(maxKeys - deleted, maxPageKeys);
    const idempotencyKey = derivePageKey(options?.idempotencyKey, deleted);
    const page = await commands.kvDeletePage({ ...range, limit }, { ...options, idempotencyKey });
    deleted += page.deleted;
    more = page.more;
  }
  return { deleted, more };
}

/**
 * An idempotency key stands for one command, so each page needs its own. A repeated call derives
 * the same keys, and continues after the stored pages. The caller's key may already have the
 * maximum length, so it is hashed.
 */
function derivePageKey(key: string | undefined, deleted: number): string | undefined {
  if (key === undefined) return undefined;
  return `kv.deleteRange/${hash("sha256", key, "base64url")}/${deleted}`;
}
