/**
 * Makes `url` absolute, as `fetch` would on this page. Another tab may send the request, and would
 * resolve a relative URL against its own path. Outside a browser it returns `url`.
 */
export function resolveUrl(url: string): string {
  const { document } = globalThis as { document?: { readonly baseURI?: string } };
  return document?.baseURI?.startsWith("http") ? new URL(url, document.baseURI).href : url;
}
