/** Declares this process a server. In production, only a server runs the node and its jobs. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { store } = await import("./lib/store");
    const { serveOps } = await import("./lib/ops");
    if (process.env.NEXT_MANUAL_SIG_HANDLE) await import("./lib/shutdown");
    await store.start();
    if (process.env.OCTOPII_HTTP) await serveOps(process.env.OCTOPII_HTTP);
  }
}
