/** The fake timers of Jest and Vitest replace `Date` with a subclass that adds no data. */
export const dateClassNames: ReadonlySet<string> = new Set(["Date", "ClockDate", "MockDate"]);
