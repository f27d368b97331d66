import type { Clock, Scheduler } from "@octopii/interfaces";
import type { Endpoint } from "../memory-transport/endpoint.js";
import { enterLifetime } from "./enter-lifetime.js";
import type { EventLoop } from "./event-loop.js";
import type { Lifetime } from "./lifetime.js";

/** The transport endpoint of one process incarnation. */
export class SimulatedEndpoint implements Endpoint {
  readonly host: string;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly lifetime: Lifetime;
  readonly #loop: EventLoop;

  constructor(
    host: string,
    scheduler: Scheduler,
    clock: Clock,
    loop: EventLoop,
    lifetime: Lifetime,
  ) {
    this.host = host;
    this.scheduler = scheduler;
    this.clock = clock;
    this.lifetime = lifetime;
    this.#loop = loop;
  }

  readonly enter = (callback: () => void): void =>
    enterLifetime(this.#loop, this.lifetime, callback);

  readonly alive = (): boolean => this.lifetime.alive;
}
