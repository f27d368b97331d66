import { isStoreRejection } from "@octopii/store";
import { fetchRequestHandler } from "@trpc/server/adapters/fetch";
import { apiRouter, createContext } from "../../../../lib/routers";

export function POST(request: Request): Promise<Response> {
  return fetchRequestHandler({
    endpoint: "/api/trpc",
    req: request,
    router: apiRouter,
    createContext,
    allowBatching: false,
    onError({ error }) {
      if (!isStoreRejection(error.cause)) console.error(error);
    },
  });
}
