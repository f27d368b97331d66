/** The values that need cluster version 3. Add some if needed, but do not change any. */
import assert from "node:assert/strict";

export const instant = Temporal.Instant.from("2023-11-14T22:13:20.123456789Z");
export const plainDate = Temporal.PlainDate.from("2024-02-29");

/** One value of each class, and then those whose stored text is not that of `toString()`. */
export const temporalValues = [
  instant,
  instant.toZonedDateTimeISO("Asia/Tokyo"),
  plainDate,
  Temporal.PlainTime.from("12:34:56.789"),
  Temporal.PlainDateTime.from("2024-02-29T12:34:56"),
  Temporal.PlainYearMonth.from("2024-02"),
  Temporal.PlainMonthDay.from("02-29"),
  Temporal.Duration.from("P1DT2H"),
  Temporal.Instant.fromEpochMilliseconds(0).toZonedDateTimeISO("Africa/Monrovia"),
  Temporal.Duration.from({ milliseconds: 1_500 }),
  new Temporal.PlainYearMonth(2024, 2, "iso8601", 15),
  new Temporal.PlainMonthDay(2, 28, "iso8601", 2023),
];

export const newValues = { times: temporalValues, halves: Float16Array.of(1.5, -65_504) };

/** Describes each Temporal value in arrays and plain objects, with what `toString()` omits. */
function describeTemporal(value: unknown): string[] {
  if (typeof value !== "object" || value === null) return [];
  const type = String(Reflect.get(value, Symbol.toStringTag));
  if (!type.startsWith("Temporal.")) return Object.values(value).flatMap(describeTemporal);
  const text = (value as Temporal.PlainDate).toString({ calendarName: "always" });
  const hidden = ["epochNanoseconds", "milliseconds"].map((name) => Reflect.get(value, name));
  return [[type, text, ...hidden].join(" ")];
}

/** Like `assert.deepEqual`, which finds any two Temporal values of one class equal. */
export function assertSame(actual: unknown, expected: unknown): void {
  assert.deepEqual(actual, expected);
  assert.deepEqual(describeTemporal(actual).sort(), describeTemporal(expected).sort());
}
