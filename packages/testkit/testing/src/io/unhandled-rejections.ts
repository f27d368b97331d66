/** Calls `report` for each unhandled rejection. Returns a function that unsubscribes. */
export function watchUnhandledRejections(report: (reason: unknown) => void): () => void {
  process.on("unhandledRejection", report);
  return () => {
    process.off("unhandledRejection", report);
  };
}
