/** Finds code that searches the text of an error message, which may be reworded at any time. */

const search =
  /\bmessage\??\.(?:includes|startsWith|endsWith|match|indexOf)\(|\.(?:test|exec)\([\w.?]*\bmessage\)/;

/** Files that may search a message, each with its reason. */
const exceptions: Readonly<Record<string, string>> = {
  "packages/internal/common/src/errors.ts": "It avoids printing a cause twice.",
  "packages/extensions/cli/src/config/config-file.ts": "JSON.parse gives the position as text.",
};

/** Reports each line of a package's source that searches a `message`. */
export function inspectErrorMessages(path: string, text: string): string[] {
  if (!/^packages\/.*\/src\//.test(path) || Object.hasOwn(exceptions, path)) return [];
  return text
    .split("\n")
    .flatMap((line, index) =>
      search.test(line) ? [`${path}:${index + 1}: use the error's code or details`] : [],
    );
}
