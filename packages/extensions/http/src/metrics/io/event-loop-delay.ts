const intervalMs = 50;

/**
 * Reports how late a timer runs, without keeping the process or a node alive.
 * `monitorEventLoopDelay` would need a reset at each scrape, which hides a delay from every other
 * scraper.
 * @returns A function that stops the timer.
 */
export function watchEventLoopDelay(histogram: { observe(seconds: number): void }): () => void {
  let ranAt = performance.now();
  const timer = setInterval(() => {
    const now = performance.now();
    histogram.observe(Math.max(0, now - ranAt - intervalMs) / 1000);
    ranAt = now;
  }, intervalMs).unref();
  return () => clearInterval(timer);
}
