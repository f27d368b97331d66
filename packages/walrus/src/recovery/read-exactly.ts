import type { File } from "@octopii/interfaces";
import { ioError } from "../errors.js";

/** Fills `bytes` from `position`, and throws on a short read. */
export async function readExactly(
  file: File,
  bytes: Uint8Array,
  position: number,
  path: string,
): Promise<void> {
  const got = await file.read(bytes, position);
  if (got !== bytes.length)
    throw ioError(
      "read",
      path,
      new Error(`short read: ${got} of ${bytes.length} bytes at offset ${position}`),
    );
}
