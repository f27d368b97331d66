import { createLiveHandler } from "@octopii/live";
import { createContext, liveRouter } from "../../../lib/routers";

// One response carries the live queries of all of a browser's tabs.
export const POST = createLiveHandler({ router: liveRouter, createContext });
