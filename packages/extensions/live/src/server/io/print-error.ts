/** Uses the console, which web frameworks and their hosts collect. */
export const printError = (error: unknown): void => console.error("Live query failed:", error);
