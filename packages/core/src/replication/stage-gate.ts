import { PendingWork } from "@octopii/common";
import { CoreError } from "../types/errors.ts";

/** Every `stage` that the leader proposes passes through this gate. */
export class StageGate {
  readonly #passed = new PendingWork();
  #pauses = 0;

  /** Refuses each `stage` until the result is called. Resolves once earlier ones have settled. */
  async pause(): Promise<() => void> {
    this.#pauses++;
    await this.#passed.waitUntilIdle();
    return () => void this.#pauses--;
  }

  /** @throws {CoreError} `UNAVAILABLE` during a pause, which a put waits for without a deadline. */
  async pass(propose: () => Promise<Uint8Array>): Promise<Uint8Array> {
    if (this.#pauses > 0) {
      const message = "The leader accepts no new file while the voters change. Retry shortly.";
      throw new CoreError("OCTOPII_UNAVAILABLE", message, { details: { limit: "stage" } });
    }
    this.#passed.begin();
    try {
      return await propose();
    } finally {
      this.#passed.end();
    }
  }
}
