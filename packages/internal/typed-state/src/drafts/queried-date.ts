import { NativeDate } from "@octopii/common";
import { refuseChange } from "../state/refuse-change.ts";

/**
 * A date as a query sees it. Its setters throw, because comparing the time afterwards would miss
 * `setHours(0, 0, 0, 0)` on a test's date that is at midnight already. Own properties would cost
 * time and memory for each date of a scan, so they are in a prototype.
 */
export class QueriedDate extends NativeDate {}

const refusal = { value: Object.freeze((): never => refuseChange()) };
for (const name of Object.getOwnPropertyNames(NativeDate.prototype))
  if (name.startsWith("set")) Object.defineProperty(QueriedDate.prototype, name, refusal);
// Deep comparisons and the codec recognize a date by its constructor, which also makes copies.
Reflect.deleteProperty(QueriedDate.prototype, "constructor");
Object.freeze(QueriedDate.prototype);
