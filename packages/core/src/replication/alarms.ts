import type { Logger } from "@octopii/interfaces";
import type { Alarm, AlarmChanged } from "../types/events.ts";

/** A node's active alarms, at most one of each type. Logs and reports every change. */
export class Alarms {
  readonly #active = new Map<Alarm["type"], Alarm>();
  readonly #logger: Logger;
  readonly #onChange: (event: AlarmChanged) => void;

  constructor(logger: Logger, onChange: (event: AlarmChanged) => void) {
    this.#logger = logger;
    this.#onChange = onChange;
  }

  list(): Alarm[] {
    return [...this.#active.values()];
  }

  get(type: Alarm["type"]): Alarm | undefined {
    return this.#active.get(type);
  }

  /** Replaces the active alarm of the same type. Does nothing if its message is the same. */
  raise(alarm: Alarm): void {
    if (this.#active.get(alarm.type)?.message === alarm.message) return;
    this.#active.set(alarm.type, alarm);
    this.#logger.error({ alarm }, "Alarm raised");
    this.#onChange({ type: "alarm", alarm, isActive: true });
  }

  /** Does nothing if no alarm of that type is active. */
  clear(type: Alarm["type"]): void {
    const alarm = this.#active.get(type);
    if (alarm === undefined) return;
    this.#active.delete(type);
    this.#logger.info({ type }, "Alarm cleared");
    this.#onChange({ type: "alarm", alarm, isActive: false });
  }
}
