import { types } from "node:util";
import { dateClassNames, NativeDate } from "@octopii/common";
import { refuseChange } from "./refuse-change.js";

export const copyDate = (date: Date): Date => new NativeDate(date.getTime());

export const isPlainDate = (value: unknown): value is Date =>
  typeof value === "object" &&
  types.isDate(value) &&
  dateClassNames.has(value.constructor?.name) &&
  Object.keys(value).length === 0;

/** Only a draft may keep an old date, and only in its place, so that no two places share one. */
export const isSameDate = (before: unknown, after: unknown): boolean =>
  before instanceof StoredDate && isPlainDate(after) && before.getTime() === after.getTime();

/**
 * A date in a state. A command gets a copy, but queries share this object, so its setters throw.
 * Nothing can stop `Date.prototype.setTime.call`, so all methods read a private field instead.
 */
export class StoredDate extends NativeDate {
  readonly #time: number;

  constructor(time: number) {
    super(time);
    this.#time = time;
    Object.freeze(this);
  }

  override getTime(): number {
    return this.#time;
  }

  override valueOf(): number {
    return this.#time;
  }
}

for (const name of Object.getOwnPropertyNames(NativeDate.prototype)) {
  if (Object.hasOwn(StoredDate.prototype, name)) continue;
  const read = function (this: Date, ...call: unknown[]): unknown {
    return Reflect.apply(Reflect.get(NativeDate.prototype, name), copyDate(this), call);
  };
  const value = name.startsWith("set") ? refuseChange : read;
  Object.defineProperty(StoredDate.prototype, name, { value });
}
// The native conversion is slow, and a scan with `<` calls it for each row.
Object.defineProperty(StoredDate.prototype, Symbol.toPrimitive, {
  value(this: Date, hint: string) {
    return hint === "number" ? this.getTime() : this.toString();
  },
});
// Libraries copy a date with `new date.constructor(date)`, which must make a native one.
Reflect.deleteProperty(StoredDate.prototype, "constructor");
Object.freeze(StoredDate.prototype);
