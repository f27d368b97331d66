/** Uses the console, which web frameworks and their hosts collect. */
export const printError = (error: unknown): void => console.error("Live query failed:", error);

export const isProduction = (): boolean => process.env.NODE_ENV === "production";
