/** All that a witness has in a snapshot. */
export async function* noChunks(): AsyncGenerator<Uint8Array, void, void> {
  yield* [];
}
