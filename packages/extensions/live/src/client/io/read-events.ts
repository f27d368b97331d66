import { type Failure, isTemporaryStatus, keepAliveMs, type Line } from "../../protocol.ts";

type HeaderValues = Readonly<Record<string, string>>;

/** The address of the handler, and the headers of each request. */
export interface Endpoint {
  readonly url: string;
  readonly headers: HeaderValues | (() => HeaderValues | Promise<HeaderValues>);
}

const maxSilenceMs = 3 * keepAliveMs;
const codes: Readonly<Record<number, string>> = { 401: "UNAUTHORIZED", 403: "FORBIDDEN" };

/**
 * Sends a request, and yields the lines of its response, with null after each event. A failed
 * request yields a failure of all queries. Aborts `stream` if the server stays silent.
 */
export async function* readEvents(
  endpoint: Endpoint,
  body: unknown[],
  stream: AbortController,
): AsyncGenerator<Line | null> {
  const watch = () => setTimeout(() => stream.abort(new Error("it timed out")), maxSilenceMs);
  let watchdog = watch();
  let refusal: Omit<Failure, "message"> = { code: "DISCONNECTED", isFinal: false };
  try {
    const response = await post(endpoint, body, stream.signal);
    const { ok, status, headers } = response;
    if (!ok || !response.body || !headers.get("content-type")?.startsWith("text/event-stream")) {
      // A proxy returns 404 while a deploy leaves it without a route. The handler never does: it
      // reports an unknown procedure inside its stream.
      const isTemporary = status === 404 || isTemporaryStatus(status);
      if (!isTemporary) refusal = { code: codes[status] ?? "ENDED", isFinal: true };
      // A browser reports a redirect as the status 0.
      const answer = status
        ? `${status} ${(await response.text()).slice(0, 200)}`
        : "a redirect. Sign in, or use the URL to which it leads";
      throw new Error(`expected a stream from createLiveHandler(), but received ${answer}`);
    }
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let [unfinished, hasEvent] = ["", false];
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      clearTimeout(watchdog);
      watchdog = watch();
      const lines = chunk.value.split("\n");
      lines[0] = unfinished + lines[0];
      unfinished = lines.pop() ?? "";
      for (const line of lines) {
        if (line.startsWith("data: ")) yield JSON.parse(line.slice(6));
        if (line !== "") continue;
        hasEvent = true;
        yield null;
      }
    }
    if (!hasEvent) throw new Error("the stream ended without a result");
  } catch (error) {
    // The `fetch` of Node.js has its reason in `cause`.
    const thrown = error as { message?: unknown; cause?: { message?: unknown } } | null;
    const reason = thrown?.message === undefined ? error : thrown.message;
    const message = `The request to ${endpoint.url} failed: ${thrown?.cause?.message || reason}`;
    yield { from: 0, failure: { ...refusal, message } };
    yield null;
  } finally {
    clearTimeout(watchdog);
  }
}

async function post({ url, headers }: Endpoint, body: unknown[], signal: AbortSignal) {
  const values = await new Promise<HeaderValues>((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason));
    Promise.resolve(typeof headers === "function" ? headers() : headers).then(resolve, reject);
  });
  const all = new Headers(values);
  all.set("content-type", "application/json");
  // A redirect to the login page of another origin would look like a network error.
  return fetch(url, {
    method: "POST",
    headers: all,
    body: JSON.stringify(body),
    redirect: "manual",
    signal,
  });
}
