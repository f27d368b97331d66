import {
  aFunction,
  anything,
  checkArgument,
  checkOptions,
  getErrorMessage,
  integer,
  maxTimerMs,
  withMethods,
} from "@octopii/common";
import { type AnyTRPCRouter, callTRPCProcedure, type inferRouterContext } from "@trpc/server";
import { encodeValue, type Failure } from "../protocol.js";
import { EventStream } from "./io/event-stream.js";
import { printError } from "./io/print-error.js";
import { type Call, readQueries } from "./read-queries.js";
import { toFailure } from "./to-failure.js";

/** Options of {@link createLiveHandler}. */
export interface LiveHandlerOptions<Router extends AnyTRPCRouter> {
  /** A browser can call only this router's subscriptions. Each returns `live.NAME(input)`. */
  readonly router: Router;
  /** Authenticates a request, and returns the context of its procedures. Runs once per stream. */
  readonly createContext: (
    request: Request,
  ) => inferRouterContext<Router> | Promise<inferRouterContext<Router>>;
  /** The limit on the distinct queries of one browser's visible tabs. Default: 1,000. */
  readonly maxQueries?: number;
  /** A stream ends after this time, and the browser authenticates again. Default: 60,000. */
  readonly maxDurationMs?: number;
  /** Receives unexpected errors, which browsers do not see. Default: prints them to stderr. */
  readonly onError?: (error: unknown) => void;
}

/**
 * Creates the handler of the POST route that `createLiveClient` calls. It sends all of a browser's
 * live queries in one response, and ends its responses on SIGTERM and SIGINT.
 */
export function createLiveHandler<Router extends AnyTRPCRouter>(
  options: LiveHandlerOptions<Router>,
): (request: Request) => Promise<Response> {
  const caller = "createLiveHandler()";
  checkOptions(caller, options, {
    router: anything,
    createContext: anything,
    maxQueries: integer(1),
    maxDurationMs: integer(1_000, maxTimerMs),
    onError: aFunction,
  });
  const { router, createContext, onError = printError } = options;
  const { maxQueries = 1_000, maxDurationMs = 60_000 } = options;
  checkArgument(caller, "options.router", router, withMethods("a tRPC router", "createCaller"));
  checkArgument(caller, "options.createContext", createContext, aFunction);

  async function serve(request: Request, calls: Call[], stream: EventStream): Promise<void> {
    if (stream.hasEnded) return;
    let ctx: unknown;
    try {
      ctx = await createContext(request);
    } catch (error) {
      const failure = toFailure(error, onError);
      for (const index of calls.keys()) await stream.send({ index, failure });
      return;
    }
    await Promise.all(
      calls.map(async (call, index) => {
        const failure = await forward(router, ctx, call, index, stream).catch((error) => {
          if (stream.hasEnded) return ended;
          const described = toFailure(error, onError);
          // During a deploy, the next server may have a procedure that this one lacks.
          const isKnown = Object.hasOwn(router._def.procedures, call.path);
          return isKnown ? described : { ...described, isFinal: false };
        });
        await stream.send({ index, failure });
      }),
    );
  }

  return async (request) => {
    // A page of another origin cannot send this content type without a CORS preflight.
    const type = request.headers.get("content-type");
    if (request.method !== "POST" || !type?.startsWith("application/json"))
      return refuse("it is not a POST of application/json");
    let calls: Call[];
    try {
      calls = await readQueries(request, maxQueries);
    } catch (error) {
      return refuse(getErrorMessage(error));
    }
    const stream = new EventStream(request, maxDurationMs);
    void serve(request, calls, stream)
      .catch(printError)
      .finally(() => stream.end());
    return stream.response;
  };
}

const refuse = (reason: string): Response =>
  new Response(`Invalid request for live queries: ${reason}.`, { status: 400 });

const ended: Failure = { code: "ENDED", message: "The subscription has ended.", isFinal: true };

/** Sends the results of one subscription until it or the stream ends. */
async function forward(
  router: AnyTRPCRouter,
  ctx: unknown,
  { path, input }: Call,
  index: number,
  stream: EventStream,
): Promise<Failure> {
  if (stream.hasEnded) return ended;
  const stop = new AbortController();
  stream.onEnd(() => stop.abort());
  const results = await callTRPCProcedure({
    router,
    ctx,
    path,
    type: "subscription",
    getRawInput: async () => input,
    signal: stop.signal,
    batchIndex: index,
  });
  const iterator: AsyncIterator<unknown> = Object(results)[Symbol.asyncIterator]();
  // A live query ends on `return()` even while it waits, so a resolver need not pass the signal.
  const close = (): void => void iterator.return?.().catch(() => undefined);
  stream.onEnd(close);
  try {
    while (!stream.hasEnded) {
      const { done, value } = await iterator.next();
      if (done) break;
      const { result, revision } = Object(value);
      if (typeof revision !== "number")
        throw new TypeError(`${path} must yield { result, revision }. Return live.NAME(input).`);
      await stream.send({ index, result: encodeValue(result), revision });
    }
    return ended;
  } finally {
    close();
  }
}
