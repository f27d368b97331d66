export {
  createHttpHandler,
  type HttpHandlerOptions,
  type NodeHttpHandler,
} from "./create-http-handler.ts";
export {
  createDashboardHandler,
  type DashboardHandler,
} from "./dashboard/create-dashboard-handler.ts";
export type { MemberReport } from "./dashboard/member-report.ts";
export { HttpError, isHttpError } from "./errors.ts";
export { type Form, type FormLimits, type FormUpload, readForm } from "./files/read-form.ts";
export { type FileResponseOptions, toFileResponse } from "./files/to-file-response.ts";
export { type HttpServer, serveHttp } from "./io/serve-http.ts";
export { collectMetrics, type MetricsCollector } from "./metrics/collect-metrics.ts";
export type { HttpHandler } from "./router.ts";
export { sendResponse } from "./send-response.ts";
export { toErrorResponse } from "./to-error-response.ts";
export { toEventStream } from "./to-event-stream.ts";
