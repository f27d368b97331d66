/**
 * Counts the parts of a multipart body by their delimiters. busboy skips a part with malformed
 * headers without any event, so only this count shows that a field or a file is missing. No part
 * may contain the delimiter (RFC 2046, section 5.1.1).
 */
export class PartCounter {
  /** The last delimiter closes the body, and starts no part. */
  count = -1;
  readonly #delimiter: Buffer;
  /** The bytes in which a delimiter may have begun. The first one needs no line break before it. */
  #tail: Buffer = Buffer.from("\r\n");

  constructor(boundary: string) {
    this.#delimiter = Buffer.from(`\r\n--${boundary}`);
  }

  add(chunk: Uint8Array): void {
    const bytes = Buffer.concat([this.#tail, chunk]);
    const { length } = this.#delimiter;
    let at = bytes.indexOf(this.#delimiter);
    for (; at !== -1; at = bytes.indexOf(this.#delimiter, at + length)) this.count++;
    this.#tail = bytes.subarray(1 - length);
  }
}
