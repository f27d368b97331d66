import { createLiveHandler } from "@octopii/live";
import { createContext, liveRouter } from "../../../lib/routers";
import { store } from "../../../lib/store";

// One response carries the live queries of all of a browser's tabs.
export const POST = createLiveHandler({
  router: liveRouter,
  createContext,
  // Each user has one budget of queries and memory, for all of their sessions.
  identify: ({ session }) => store.queries.user(session),
});
