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

/** Replaces control and invisible characters, including line breaks, with `\u` escapes. */
export function escapeControls(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (char) =>
    // JSON has no escape above U+FFFF, so such a character becomes a surrogate pair.
    char.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );
}

/**
 * Like {@link escapeControls}, but keeps the line breaks of a stack. It indents each further line,
 * so that a user's text in an error cannot pass for a log record.
 */
export function escapeLines(text: string): string {
  return text.split("\n").map(escapeControls).join("\n  ");
}

const maxQuotedChars = 200;

/** Quotes input for an error message. Of a long input, it shows only the start and the length. */
export function quoteStart(text: string): string {
  const start = escapeControls(JSON.stringify(text.slice(0, maxQuotedChars)));
  return text.length > maxQuotedChars ? `${start}... (${text.length} characters)` : start;
}

/**
 * Returns `value` as one word of a POSIX shell command that a user may paste. Logs and terminals
 * escape control characters, after which the command would name another value. A value that has one
 * is therefore replaced by `placeholder`.
 */
export function quoteForShell(value: string, placeholder: string): string {
  if (/^[\w./:@-]+$/.test(value)) return value;
  if (escapeControls(value) !== value) return placeholder;
  return `'${value.replaceAll("'", "'\\''")}'`;
}
