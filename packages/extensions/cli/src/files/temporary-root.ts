import { accessSync, constants } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, resolve } from "node:path";
import { getErrorMessage } from "@octopii/common";
import { failedError } from "../errors.ts";

/**
 * Returns the directory for temporary files. In a container with a read-only root, only the node's
 * volume is writable, so without `TMPDIR` this falls back to the parent of `OCTOPII_DIRECTORY`. It
 * never returns the data directory itself, which a restore needs empty.
 *
 * A killed command leaves an `octopii-*` there, which can be deleted.
 * @throws `OCTOPII_CLI_FAILED` if neither is writable.
 */
export function findTemporaryRoot(): string {
  const candidates = [tmpdir()];
  const dataDirectory = process.env.OCTOPII_DIRECTORY?.trim();
  if (dataDirectory && !process.env.TMPDIR) candidates.push(dirname(resolve(dataDirectory)));
  const causes: string[] = [];
  for (const candidate of candidates) {
    try {
      accessSync(candidate, constants.W_OK);
      return candidate;
    } catch (error) {
      causes.push(getErrorMessage(error));
    }
  }
  const variable = process.platform === "win32" ? "TEMP" : "TMPDIR";
  throw failedError(
    `Cannot create temporary files: ${causes.join("; ")}. Set ${variable} to a writable directory.`,
  );
}
