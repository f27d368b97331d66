import {
  aFunction,
  anything,
  checkArgument,
  checkOptions,
  getErrorMessage,
  integer,
  maxTimerMs,
  objectOrEmpty,
  orAborted,
  rule,
  withMethods,
} from "@octopii/common";
import {
  type LiveQueryHandle,
  type LiveQuerySource,
  liveQueryHandleKey,
} from "@octopii/machine-common";
import {
  type AnyTRPCRouter,
  callTRPCProcedure,
  type inferRouterContext,
  TRPCError,
} from "@trpc/server";
import { decodeInput } from "../protocol.ts";
import { Callers } from "./io/callers.ts";
import { EventStream } from "./io/event-stream.ts";
import { isProduction, printError } from "./io/process.ts";
import { type GroupContext, QueryGroup } from "./io/query-group.ts";
import { type Call, countCallsWithin, type RequestedQueries, readQueries } from "./read-queries.ts";
import { toBudgetFailure, toFailure } from "./to-failure.ts";

/** Options of {@link createLiveHandler}. */
export interface LiveHandlerOptions<Router extends AnyTRPCRouter> {
  /** A browser can call only this router's subscriptions. Each returns `live.NAME(input)`. */
  readonly router: Router;
  /** Authenticates a request, and returns the context of its procedures. Runs once per stream. */
  readonly createContext: (
    request: Request,
  ) => inferRouterContext<Router> | Promise<inferRouterContext<Router>>;
  /**
   * Names the caller whose budget a request uses, such as the ID of the signed-in user. A browser
   * must not be able to invent names. Required if `NODE_ENV` is `production`. Default: all requests
   * have one caller.
   */
  readonly identify?: (
    context: inferRouterContext<Router>,
  ) => string | number | Promise<string | number>;
  /** The limit on the queries in all streams of one caller. Default: 1,000. */
  readonly maxQueries?: number;
  /** The limit on their inputs, results and read keys. Default: 16 MiB. */
  readonly maxBytes?: number;
  /** A stream ends after this time, and the browser authenticates again. Default: 60,000. */
  readonly maxDurationMs?: number;
  /** Receives unexpected errors, which browsers do not see. Default: prints them to stderr. */
  readonly onError?: (error: unknown) => void;
}

/** Limits `createContext`, `identify` and the procedures together. A page waits for them. */
const maxSetupMs = 10_000;
/** The average number of values in an input that a request with `maxQueries` queries may have. */
const valuesPerQuery = 20;

const anIdentifier = rule(
  "a function in production, such as (context) => context.userId",
  (value) => typeof value === "function",
);
const aName = rule("a string or a number", (value) => ["string", "number"].includes(typeof value));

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
    identify: aFunction,
    maxQueries: integer(1, 65_536),
    maxBytes: integer(1),
    maxDurationMs: integer(1_000, maxTimerMs),
    onError: aFunction,
  });
  const { router, createContext, identify = () => "", onError = printError } = options;
  const { maxQueries = 1_000, maxBytes = 16 * 1024 * 1024, maxDurationMs = 60_000 } = options;
  checkArgument(caller, "options.router", router, withMethods("a tRPC router", "createCaller"));
  checkArgument(caller, "options.createContext", createContext, aFunction);
  if (isProduction()) checkArgument(caller, "options.identify", options.identify, anIdentifier);
  const callers = new Callers(maxQueries, maxBytes);
  const tooMany = toBudgetFailure(
    `The live queries of this caller would exceed maxQueries (${maxQueries}). Close some.`,
  );
  const maxValues = valuesPerQuery * Math.max(maxQueries, 1_000);
  const tooLarge = toBudgetFailure(
    `The inputs of these live queries exceed ${maxValues} values. Close some, or raise maxQueries.`,
  );

  async function serve(request: Request, body: RequestedQueries, stream: EventStream) {
    if (stream.hasEnded) return;
    const { calls, connectionId } = body;
    const timeoutMs = Math.min(maxSetupMs, maxDurationMs / 2);
    const message = `createContext, identify and the procedure did not return within ${timeoutMs} ms.`;
    const timeout = stream.createTimeout(timeoutMs, new TRPCError({ code: "TIMEOUT", message }));
    const ctx = await orAborted(Promise.resolve(createContext(request)), timeout);
    const name = await orAborted(Promise.resolve(identify(ctx)), timeout);
    checkArgument(caller, "the result of identify()", name, aName);
    if (stream.hasEnded) return;
    const wanted = countCallsWithin(calls, maxValues);
    const { count, memory } = callers.admit(name, stream, wanted, connectionId);
    const [refused] = calls.splice(count);
    const failure = count < wanted ? tooMany : tooLarge;
    if (refused) void stream.send([{ from: refused.index, failure }]);
    await forward(router, ctx, calls, { stream, memory, onError }, timeout);
  }

  return async (request) => {
    // A page of another origin cannot send this content type without a CORS preflight.
    const type = request.headers.get("content-type");
    if (request.method !== "POST" || !type?.startsWith("application/json"))
      return refuse("it is not a POST of application/json");
    let body: RequestedQueries;
    try {
      body = await readQueries(request, maxQueries);
    } catch (error) {
      return refuse(getErrorMessage(error));
    }
    const stream = new EventStream(request, maxDurationMs);
    void serve(request, body, stream)
      .catch((error) => stream.send([{ from: 0, failure: toFailure(error, onError) }]))
      .catch(printError)
      .then(() => stream.finish());
    return stream.response;
  };
}

const refuse = (reason: string): Response =>
  new Response(`Invalid request for live queries: ${reason}`, { status: 400 });

/** Calls the procedures, and sends the results of their queries until all of those have failed. */
async function forward(
  router: AnyTRPCRouter,
  ctx: unknown,
  calls: Call[],
  context: GroupContext,
  timeout: AbortSignal,
): Promise<void> {
  const { stream, onError } = context;
  const groups = new Map<LiveQuerySource, QueryGroup>();
  async function forwardOne(call: Call): Promise<void> {
    const { index, path, input } = call;
    let returned: unknown;
    try {
      const called = callTRPCProcedure({
        router,
        ctx,
        path,
        type: "subscription",
        getRawInput: async () => decodeInput(input),
        signal: stream.signal,
        batchIndex: index,
      });
      returned = await orAborted(called, timeout);
    } catch (error) {
      if (stream.hasEnded) return;
      return stream.send([{ index, failure: toFailure(error, onError) }]);
    }
    const handle = objectOrEmpty(returned)[liveQueryHandleKey] as LiveQueryHandle | undefined;
    if (handle === undefined) {
      const message = `The subscription ${path} must return live.NAME(input) itself, so that it can advance with a page's other queries. Replace a generator with an async function, and shape the result in the query.`;
      return stream.send([{ index, failure: toFailure(new TypeError(message), onError, "final") }]);
    }
    const group = groups.getOrInsertComputed(
      handle.source,
      () => new QueryGroup(handle.source, context),
    );
    await group.add(call, handle);
  }
  await Promise.all(calls.map(forwardOne));
}
