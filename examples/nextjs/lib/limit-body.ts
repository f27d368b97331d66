/**
 * Reads a request's body, and stops once it exceeds `maxBytes`. Next.js sets no limit for a route
 * handler, and this process is also the database, so call this in every route that reads a body.
 * @returns A request with the same body, or null if that is too large.
 */
export async function limitBody(request: Request, maxBytes: number): Promise<Request | null> {
  const { url, method, headers, signal, body } = request;
  if (body === null) return request;
  if (Number(headers.get("content-length")) > maxBytes) return null;
  const buffer = new Uint8Array(maxBytes);
  const reader = body.getReader();
  let length = 0;
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    if (length + value.length > maxBytes) return null;
    buffer.set(value, length);
    length += value.length;
  }
  return new Request(url, { method, headers, signal, body: buffer.subarray(0, length) });
}
