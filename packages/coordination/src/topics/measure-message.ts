import { StoreError } from "@octopii/store";

/**
 * Limits a message's size and nesting so that every page is a valid query result. A message that
 * could be stored but not returned would block its readers forever.
 */
export const maxMessageBytes: number = 1024 * 1024;
const maxDepth = 64;
/** The estimated size of each value within a message, not counting its text or bytes. */
const partBytes = 8;
/** The estimated overhead of a message: its key, and the store's fixed charge for each row. */
const rowBytes = 64;

/**
 * Estimates the stored size of a message, which is cheaper than encoding it a second time.
 * @throws {StoreError} `TOO_LARGE`.
 */
export function measureMessage(topic: string, message: unknown): number {
  let bytes = rowBytes;
  const add = (value: unknown, depth: number): void => {
    bytes += partBytes;
    if (typeof value === "string") bytes += Buffer.byteLength(value);
    else if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) bytes += value.byteLength;
    else if (typeof value === "object" && value !== null && depth <= maxDepth) {
      if (Symbol.iterator in value) for (const part of value as unknown[]) add(part, depth + 1);
      else
        for (const key in value) {
          bytes += key.length;
          add((value as Record<string, unknown>)[key], depth + 1);
        }
    }
    if (bytes <= maxMessageBytes && depth <= maxDepth) return;
    const problem = `A message of topic ${topic} exceeds ${maxMessageBytes} bytes or ${maxDepth} levels. Store the data in a table, and append its key.`;
    throw new StoreError("OCTOPII_TOO_LARGE", problem);
  };
  add(message, 0);
  return bytes;
}
