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
   */
  update(managed: Fields, initial: Fields = {}): void {
    const fields = { ...(this.#found ?? initial), ...managed };
    if (isDeepStrictEqual(fields, this.#found)) return;
    writeFileAtomic(this.#path, `${JSON.stringify(fields, null, 2)}\n`, 0o644);
  }
}
