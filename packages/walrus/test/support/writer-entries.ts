/** Returns the deterministic payload that the killed writer appends as entry `index` of `topic`. */
export function createEntry(topic: string, index: number): Uint8Array {
  return Buffer.from(`${topic} ${index} `.repeat(1 + (index % 23)));
}
