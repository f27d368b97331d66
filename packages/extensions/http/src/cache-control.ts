/**
 * The policy of a file's response, unless the application has its own.
 * - `private` keeps a file that needs a login out of shared caches.
 * - Without `no-cache`, a browser would guess a lifetime from `Last-Modified`, and show a replaced
 *   file.
 * - `no-transform` disables compression middleware, which would shift the ranges' offsets.
 */
export const defaultCacheControl = "private, no-cache, no-transform";
const noTransform = /\bno-transform\b/i;

/**
 * Returns the `Cache-Control` to send if a middleware has already set `earlier`. That policy
 * replaces our default for a file. It does not replace one that the route has chosen, or that of an
 * error such as 404, because it might let a cache keep those. `no-store` can do no such harm, and
 * always stays.
 */
export function chooseCacheControl(own: string, status: number, earlier: string): string {
  const isDefault = own === defaultCacheControl && status < 400;
  if (earlier === "" || !(isDefault || /\bno-store\b/i.test(earlier))) return own;
  const losesNoTransform = noTransform.test(own) && !noTransform.test(earlier);
  return losesNoTransform ? `${earlier}, no-transform` : earlier;
}
