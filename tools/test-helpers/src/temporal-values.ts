const zoned = Temporal.ZonedDateTime.from("2031-05-17T09:30:00.123456789+02:00[Europe/Paris]");
const day = zoned.toPlainDate();

/** A value of each class of `Temporal`, by the name of the class. */
export const temporalValues: {
  Instant: Temporal.Instant;
  ZonedDateTime: Temporal.ZonedDateTime;
  PlainDate: Temporal.PlainDate;
  PlainTime: Temporal.PlainTime;
  PlainDateTime: Temporal.PlainDateTime;
  PlainYearMonth: Temporal.PlainYearMonth;
  PlainMonthDay: Temporal.PlainMonthDay;
  Duration: Temporal.Duration;
} = {
  Instant: zoned.toInstant(),
  ZonedDateTime: zoned,
  PlainDate: day,
  PlainTime: zoned.toPlainTime(),
  PlainDateTime: zoned.toPlainDateTime(),
  PlainYearMonth: day.toPlainYearMonth(),
  PlainMonthDay: day.toPlainMonthDay(),
  Duration: Temporal.Duration.from("-P1MT2H"),
};

/** Another value for each class. Several would not survive `toString()` and `from()`. */
export const otherTemporalValues: typeof temporalValues = {
  Instant: new Temporal.Instant(-8_640_000_000_000_000_000_000n),
  ZonedDateTime: Temporal.ZonedDateTime.from("1960-01-01T00:00[Africa/Monrovia][u-ca=hebrew]"),
  PlainDate: day.withCalendar("japanese"),
  PlainTime: new Temporal.PlainTime(),
  PlainDateTime: new Temporal.PlainDateTime(-1, 1, 1),
  PlainYearMonth: new Temporal.PlainYearMonth(2031, 5, "iso8601", 17),
  PlainMonthDay: new Temporal.PlainMonthDay(5, 17, "iso8601", 2031),
  Duration: Temporal.Duration.from({ minutes: 90, milliseconds: 1_500, nanoseconds: 9e24 }),
};

/**
 * Replaces each Temporal value with its class and the results of all its getters, so that a deep
 * comparison sees any difference. It shares no code with the codecs.
 */
export function spellOut(value: unknown): unknown {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  if (value instanceof Map || value instanceof Set)
    return [value.constructor.name, spellOut([...value])];
  if (Array.isArray(value)) return value.map(spellOut);
  if (!Object.prototype.toString.call(value).includes("Temporal."))
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, spellOut(one)]));
  const getters = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value)));
  const text = (value as Temporal.PlainDate).toString({ calendarName: "always" });
  return [value.constructor.name, text, ...getters.map(([, { get }]) => get?.call(value))].join();
}
