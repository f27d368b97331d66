/** With 25 ms for each request, a day of small objects takes half a minute. */
const maxObjectsAhead = 32;
/** Fewer objects are downloaded ahead if that many of the last one's size exceed this. */
const maxBytesAhead = 32 * 1024 * 1024;

/** Resolves to null if the object is missing. */
export type Download = (name: string) => Promise<Uint8Array | null>;

/**
 * Returns a function that reads the object at a position in `names`. Each read starts to download
 * the next objects. It also keeps the previous one, because a read of a snapshot may start in the
 * part before the last.
 */
export function readAhead(
  names: readonly string[],
  download: Download,
): (position: number) => ReturnType<Download> {
  const window = new Map<number, ReturnType<Download>>();
  let count = 1;
  return async (position) => {
    for (const at of window.keys())
      if (at < position - 1 || at >= position + maxObjectsAhead) window.delete(at);
    for (const [offset, name] of names.slice(position, position + count).entries()) {
      if (window.has(position + offset)) continue;
      const started = download(name);
      // A failure is reported only by the read that needs the object.
      started.catch(() => undefined);
      window.set(position + offset, started);
    }
    const bytes = (await window.get(position)) ?? null;
    count = Math.min(maxObjectsAhead, Math.ceil(maxBytesAhead / (bytes?.length ?? 0)));
    return bytes;
  };
}
