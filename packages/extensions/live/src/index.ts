export { createLiveHandler } from "./server/create-live-handler.ts";
