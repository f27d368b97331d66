/** Enough for the deepest value of the store. */
const maxDepth = 1_024;
const [space, quote, backslash] = [0x20, 0x22, 0x5c];
const [openBrace, closeBrace, openBracket, closeBracket] = [0x7b, 0x7d, 0x5b, 0x5d];

/**
 * Bounds untrusted JSON before it is parsed. The time that `JSON.parse` takes depends on the number
 * of values, so this counts the bytes that are neither whitespace nor inside a string.
 * @throws {RangeError} if the JSON is too deep or has too many values.
 */
export function validateJsonSize(json: Uint8Array, maxSyntaxBytes: number): void {
  let syntaxBytes = 0;
  let depth = 0;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at] as number;
    if (byte <= space) continue;
    syntaxBytes++;
    if (byte === quote) at = findStringEnd(json, at + 1);
    else if (byte === openBrace || byte === openBracket) depth++;
    else if (byte === closeBrace || byte === closeBracket) depth--;
    if (depth > maxDepth || syntaxBytes > maxSyntaxBytes)
      throw new RangeError(
        `The JSON is over ${maxDepth} levels deep, or has over ${maxSyntaxBytes} bytes outside its strings. Send fewer values.`,
      );
  }
}

function findStringEnd(json: Uint8Array, start: number): number {
  let at = start;
  while (at < json.length && json[at] !== quote) at += json[at] === backslash ? 2 : 1;
  return at;
}
