/**
 * Makes text from a peer safe for logs and terminals. Truncates it to `maxChars` and replaces each
 * run of control or invisible characters with a space.
 */
export function sanitizeText(text: string, maxChars: number): string {
  return text.slice(0, maxChars).replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ");
}

/** Returns the directory that contains `path`, or null for the root and for ".". */
export function getParentDirectory(path: string): string | null {
  const trimmed = path.replace(/\/+$/, "");
  if (trimmed === "" || trimmed === ".") return null;
  const slash = trimmed.lastIndexOf("/");
  if (slash === -1) return ".";
  return slash === 0 ? "/" : trimmed.slice(0, slash);
}
