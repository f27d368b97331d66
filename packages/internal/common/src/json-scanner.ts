/** Enough for the deepest value of the store, and for the deepest transaction of etcd. */
const maxDepth = 1_024;
const [space, quote, backslash] = [0x20, 0x22, 0x5c];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

/**
 * Bounds untrusted JSON before it is parsed. The time that `JSON.parse` takes depends on the number
 * of values, so the scanner counts the bytes that are neither whitespace nor inside a string.
 */
export class JsonScanner {
  readonly #maxSyntaxBytes: number;
  #syntaxBytes = 0;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  constructor(maxSyntaxBytes: number) {
    this.#maxSyntaxBytes = maxSyntaxBytes;
  }

  /**
   * Scans the next chunk, and returns the offset after each top-level object or array in it.
   * @throws {RangeError} if one of them is too deep or has too many values.
   */
  scan(chunk: Uint8Array): number[] {
    const ends: number[] = [];
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      if (this.#isEscaped) this.#isEscaped = false;
      else if (this.#isInString) {
        this.#isInString = byte !== quote;
        this.#isEscaped = byte === backslash;
      } else if (byte > space && this.#scanSyntax(byte)) ends.push(at + 1);
    }
    return ends;
  }

  /** Returns true if `byte` ends a top-level value. */
  #scanSyntax(byte: number): boolean {
    this.#isInString = byte === quote;
    if (byte === openBrace || byte === openBracket) this.#depth++;
    if (this.#depth > maxDepth || ++this.#syntaxBytes > this.#maxSyntaxBytes)
      throw new RangeError(
        `The JSON is over ${maxDepth} levels deep, or has over ${this.#maxSyntaxBytes} bytes outside its strings. Send fewer values.`,
      );
    if ((byte !== closeBrace && byte !== closeBracket) || --this.#depth > 0) return false;
    this.#depth = this.#syntaxBytes = 0;
    return true;
  }
}
