import { checkOptions } from "@octopii/common";
import { systemClock, systemScheduler } from "@octopii/system";
import { createClosedError } from "../channel/channel.js";
import { PendingCalls } from "../channel/pending-calls.js";
import type { Channel } from "../channel/types.js";
import { type CloseOptions, closeRules, closeTimeoutMs } from "../connection/client.js";
import type { InterceptedCall, Interceptor } from "./interceptor.js";

/**
 * Closes a channel only after the calls in the client's interceptors have reached it. The channel
 * does not know a call whose interceptor is still fetching a token, and would reject it as new.
 */
export class InterceptorGate {
  /** The client's interceptors, between one that counts a call and one that releases it. */
  readonly interceptors: readonly Interceptor[];
  readonly #channel: Channel;
  readonly #pending = new PendingCalls();
  readonly #counted = new WeakSet<InterceptedCall>();
  #closed: Promise<void> | null = null;

  constructor(channel: Channel, interceptors: readonly Interceptor[]) {
    this.#channel = channel;
    this.interceptors = [this.#enter, ...interceptors, this.#leave];
  }

  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions("close()", options, closeRules);
    this.#closed ??= this.#close(options.timeoutMs ?? closeTimeoutMs);
    await this.#closed;
  }

  readonly #enter: Interceptor = async (call, next) => {
    if (this.#closed !== null) throw createClosedError();
    this.#counted.add(call);
    this.#pending.add();
    try {
      return await next();
    } finally {
      this.#release(call);
    }
  };

  readonly #leave: Interceptor = (call, next) => {
    this.#release(call);
    return next();
  };

  #release(call: InterceptedCall): void {
    if (this.#counted.delete(call)) this.#pending.remove();
  }

  async #close(timeoutMs: number): Promise<void> {
    const deadline = systemClock.now() + timeoutMs;
    await this.#pending.wait(systemScheduler, timeoutMs);
    // A stream of responses reaches the channel a few microtasks after its last interceptor.
    await new Promise<void>((resolve) => systemScheduler.nextTurn(resolve));
    const remainingMs = Math.max(0, deadline - systemClock.now());
    await this.#channel.close({ timeoutMs: Math.min(timeoutMs, remainingMs) });
  }
}
