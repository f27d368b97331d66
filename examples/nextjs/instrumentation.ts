/** Starts the store with the server, so that pending jobs run before the first request. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { store } = await import("./lib/store");
    await store.start();
  }
}
