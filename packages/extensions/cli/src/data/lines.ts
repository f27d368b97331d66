import type { Row } from "@octopii/store/admin";
import { showValue } from "./json.js";

/** Formats a row without a line break. The result is safe in a terminal. */
export function formatLine(table: string, { key, value, expiresAt, hasDefaultTtl }: Row): string {
  return showValue({
    table,
    key,
    value,
    expiresAt: expiresAt ?? null,
    ...(hasDefaultTtl && { hasDefaultTtl }),
  });
}
