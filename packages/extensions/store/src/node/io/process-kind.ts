import cluster from "node:cluster";

/** Whether the application listens for connections. A cluster worker has no socket of its own. */
export const isServing = (): boolean =>
  cluster.isWorker || process.getActiveResourcesInfo().includes("TCPServerWrap");

/** Whether a framework runs the application, and has probably rewritten its handlers' text. */
export const isRunByFramework = (): boolean =>
  process.env.NEXT_RUNTIME !== undefined || /[\\/]node_modules[\\/]/.test(process.argv[1] ?? "");
