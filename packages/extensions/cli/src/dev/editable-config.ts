import { existsSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { readObject } from "../config/config-file.js";
import { writeFileAtomic } from "../files/files.js";

type Fields = Readonly<Record<string, unknown>>;

/**
 * A configuration file that `octopii dev` generates and the user may edit. Updates preserve the
 * user's fields.
 */
export class EditableConfig {
  readonly #path: string;
  readonly #found: Fields | null;

  /**
   * @throws `OCTOPII_CLI_INVALID_INPUT` if the file exists but cannot be parsed. It is not
   *   overwritten, because it may contain the user's edits.
   */
  constructor(path: string) {
    this.#path = path;
    const remedy = "Fix the file, or remove it to have it regenerated";
    this.#found = existsSync(path)
      ? readObject(path, { unreadable: remedy, malformed: remedy })
      : null;
  }

  /**
   * Sets the managed fields. Does not write the file if they are already correct.
   * @param managed - The fields that `octopii dev` controls.
   * @param initial - Additional fields for a new file.
   * @returns The names of the fields that changed in an existing file.
   */
  update(managed: Fields, initial: Fields = {}): readonly string[] {
    const found = this.#found;
    const differing = Object.keys(managed).filter(
      (name) => !isDeepStrictEqual(found?.[name], managed[name]),
    );
    if (found !== null && differing.length === 0) return [];
    writeFileAtomic(
      this.#path,
      `${JSON.stringify({ ...(found ?? initial), ...managed }, null, 2)}\n`,
      0o644,
    );
    return found === null ? [] : differing;
  }
}

/**
 * Summarises the updated fields in one short sentence, or returns null if there are none.
 * @param nodes - The updated fields of each node, starting with node 1.
 */
export function describeUpdates(
  nodes: readonly (readonly string[])[],
  client: readonly string[],
): string | null {
  const list = new Intl.ListFormat("en");
  const idsByFields = new Map<string, number[]>();
  for (const [i, fields] of nodes.entries()) {
    if (fields.length === 0) continue;
    const names = list.format([...fields].sort());
    idsByFields.set(names, [...(idsByFields.get(names) ?? []), i + 1]);
  }
  // Uses shell brace notation, such as node-{1,2}.
  const parts = [...idsByFields].map(
    ([names, ids]) =>
      `${names} in node-${ids.length === 1 ? ids[0] : `{${ids.join(",")}}`}/config.json`,
  );
  if (client.length > 0) parts.push(`${list.format([...client].sort())} in client.json`);
  return parts.length === 0 ? null : `Updated ${parts.join("; ")}.`;
}
