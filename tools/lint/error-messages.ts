/** Finds code that searches the text of an error message, which may be reworded at any time. */

/** A message, or a call that returns one. The formatter may put either on a line of its own. */
const message = String.raw`(?:\bmessage|\b(?:getErrorMessage|getMessageWithCause|describeCause)\([^()]*\))`;
const search = new RegExp(
  String.raw`${message}\s*\??\.(?:includes|startsWith|endsWith|match|indexOf)\(|\.(?:test|exec)\(\s*[\w.?]*${message},?\s*\)`,
  "g",
);

/** Files that may search a message, each with its reason. */
const exceptions: Readonly<Record<string, string>> = {
  "packages/internal/common/src/errors.ts": "It avoids printing a cause twice.",
  "packages/extensions/cli/src/config/config-file.ts": "JSON.parse gives the position as text.",
};

/** Reports each line of a package's source that searches a `message`. */
export function inspectErrorMessages(path: string, text: string): string[] {
  if (!/^packages\/.*\/src\//.test(path) || Object.hasOwn(exceptions, path)) return [];
  return Array.from(text.matchAll(search), ({ index }) => {
    const line = text.slice(0, index).split("\n").length;
    return `${path}:${line}: use the error's code or details`;
  });
}
