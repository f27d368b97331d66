import { isRejection } from "@octopii/store";
import { fetchRequestHandler } from "@trpc/server/adapters/fetch";
import { limitBody } from "../../../../lib/limit-body";
import { apiRouter, createContext } from "../../../../lib/routers";

const maxBodyBytes = 64 * 1024;

export async function POST(request: Request): Promise<Response> {
  const limited = await limitBody(request, maxBodyBytes);
  if (limited === null)
    return new Response(`The body exceeds ${maxBodyBytes} bytes.`, { status: 413 });
  return fetchRequestHandler({
    endpoint: "/api/trpc",
    req: limited,
    router: apiRouter,
    createContext,
    allowBatching: false,
    onError({ error }) {
      if (!isRejection(error.cause)) console.error(error);
    },
  });
}
