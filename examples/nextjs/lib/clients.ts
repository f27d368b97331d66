/** The browser's side of the routers. It imports only their types. */
import { createLiveClient } from "@octopii/live/client";
import { createTRPCClient, httpLink } from "@trpc/client";
import type { apiRouter, liveRouter } from "./routers";

export const live = createLiveClient<typeof liveRouter>({ url: "/api/live" });
export const api = createTRPCClient<typeof apiRouter>({ links: [httpLink({ url: "/api/trpc" })] });
