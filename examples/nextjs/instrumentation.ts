/** Declares this process a server. In production, only a server runs the node and its jobs. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { store } = await import("./lib/store");
    const { serveOps } = await import("./lib/ops");
    if (process.env.NEXT_MANUAL_SIG_HANDLE) await import("./lib/shutdown");
    // The backup loads this package itself, but Next.js copies it only if it sees an import.
    if (process.env.OCTOPII_BACKUP?.startsWith("s3:")) await import("@aws-sdk/client-s3");
    await store.start();
    if (process.env.OCTOPII_HTTP) await serveOps(process.env.OCTOPII_HTTP);
  }
}
