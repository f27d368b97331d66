export {
  createHttpHandler,
  type HttpHandlerOptions,
  type NodeHttpHandler,
} from "./create-http-handler.js";
export {
  createDashboardHandler,
  type DashboardHandler,
} from "./dashboard/create-dashboard-handler.js";
export type { MemberReport } from "./dashboard/member-report.js";
export { HttpError, isHttpError } from "./errors.js";
export { type FileResponseOptions, toFileResponse } from "./files/to-file-response.js";
export { type HttpServer, serveHttp } from "./io/serve-http.js";
export { collectMetrics, type MetricsCollector } from "./metrics/collect-metrics.js";
export type { HttpHandler } from "./router.js";
export { sendResponse } from "./send-response.js";
export { toErrorResponse } from "./to-error-response.js";
export { toEventStream } from "./to-event-stream.js";
