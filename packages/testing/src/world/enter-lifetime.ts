import type { EventLoop } from "./event-loop.js";
import type { Lifetime } from "./lifetime.js";
import { createEventKind } from "./simulated-event.js";

const delivery = createEventKind("delivery");

/**
 * Runs `callback` in a process: immediately if it is running, on resume if it is paused, and never
 * if it is dead. Must be called from within an event.
 */
export function enterLifetime(loop: EventLoop, lifetime: Lifetime, callback: () => void): void {
  if (lifetime.state === "running") callback();
  else if (lifetime.state === "paused") loop.post(0, lifetime, delivery, 0, callback);
}
