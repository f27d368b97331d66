export {
  createLiveHandler,
  type LiveHandlerOptions,
} from "./server/create-live-handler.js";
