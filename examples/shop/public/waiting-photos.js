// Keeps each unconfirmed photo through a reload of its tab. `sessionStorage` is too small for a
// photo, so it holds only the upload's key. The bytes are in a cache that all tabs share, with one
// entry for each product, so that closed tabs cannot fill it.
const prefix = "waitingPhoto:";
const openCache = () => caches.open("waiting-photos");
const toPath = (product) => `/api/photos/${product}`;

/** Returns the products whose photos this tab has sent, but no node has confirmed. */
export const listWaitingPhotos = () =>
  Object.keys(sessionStorage)
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length));

export async function savePhoto(product, { bytes, key }) {
  sessionStorage.setItem(prefix + product, key);
  // If the browser has no room, the upload still runs, and a reload reports the loss.
  await openCache()
    .then((cache) => cache.put(toPath(product), new Response(bytes, { headers: { key } })))
    .catch(() => undefined);
}

/** Returns undefined if the bytes are gone, or if another tab has replaced them. */
async function findSaved(product, key) {
  const saved = await caches.match(toPath(product)).catch(() => undefined);
  return saved?.headers.get("key") === key ? saved : undefined;
}

export async function loadPhoto(product) {
  const key = sessionStorage.getItem(prefix + product);
  const saved = await findSaved(product, key);
  if (saved !== undefined) return { bytes: await saved.arrayBuffer(), key };
  sessionStorage.removeItem(prefix + product);
  throw new Error("The reload interrupted an upload. Choose the photo again.");
}

export async function forgetPhoto(product, key) {
  sessionStorage.removeItem(prefix + product);
  if (await findSaved(product, key)) await (await openCache()).delete(toPath(product));
}
