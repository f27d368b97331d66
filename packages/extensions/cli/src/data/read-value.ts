import { createReadStream } from "node:fs";
import { defaultMaxEntryBytes } from "@octopii/common";
import { describeFileError } from "../config/config-file.ts";
import { inputError, usageError } from "../errors.ts";
import type { Io } from "../terminal/output.ts";
import { parseValue } from "./json.ts";

/** Parses the JSON of an argument or of `--file`. Returns undefined if there is neither. */
export async function readValue(
  text: string | undefined,
  file: string | undefined,
  io: Io,
  noun = "value",
): Promise<unknown> {
  if (file === undefined) return text === undefined ? undefined : parseValue(text, `The ${noun}`);
  if (text !== undefined) throw usageError(`Pass either the ${noun} or --file, but not both`);
  return parseValue(decodeText(await readInput(file, io), `The ${noun}`), `The ${noun}`);
}

const decoder = new TextDecoder("utf-8", { fatal: true });

/** @throws {CliError} `INVALID_INPUT` instead of replacing bytes that are not UTF-8. */
export function decodeText(bytes: Uint8Array, subject: string): string {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    const message = `${subject} is not valid UTF-8. The file may be in UTF-16 or a Windows code page. Save it as UTF-8.`;
    throw inputError(message, { cause });
  }
}

/**
 * Reads a value from a file or stdin, and stops as soon as it exceeds the size limit.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if the input is unreadable or too large.
 */
export async function readInput(file: string, { stdin }: Io): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const chunk of file === "-" ? stdin : createReadStream(file)) {
      chunks.push(chunk as Uint8Array);
      size += (chunk as Uint8Array).length;
      if (size > defaultMaxEntryBytes) break;
    }
  } catch (error) {
    const message = `${describeFileError(error, file)}. Pass a readable file to --file.`;
    throw inputError(message, { cause: error });
  }
  if (size <= defaultMaxEntryBytes) return Buffer.concat(chunks);
  throw inputError(
    `The value exceeds the limit of ${defaultMaxEntryBytes} bytes. Split it across several keys.`,
  );
}
