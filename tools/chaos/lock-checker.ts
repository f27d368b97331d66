import type { Lock } from "../../packages/extensions/coordination/src/index.ts";
import type { Recorder } from "./history.ts";

type Claim = Pick<Lock, "token" | "assertHeld">;

/**
 * Checks the holders of one lock. They share a process and a clock, so two holders that both pass
 * `assertHeld()` are a violation.
 */
export class LockChecker {
  grants = 0;
  readonly #recorder: Recorder;
  #last: Claim | null = null;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  acquired(client: number, lock: Claim): void {
    // A delayed response can deliver a lock that has already expired.
    if (!isHeld(lock)) return;
    const [last, { token }] = [this.#last, lock];
    this.#recorder.record({ kind: "lock", type: "acquired", client, token });
    if (last !== null && isHeld(last))
      this.#recorder.fail(`lock exclusion: tokens ${last.token} and ${token} are held together`);
    if (last !== null && token <= last.token)
      this.#recorder.fail(`lock exclusion: token ${token} was granted after token ${last.token}`);
    this.#last = lock;
    this.grants++;
  }
}

function isHeld(lock: Claim): boolean {
  try {
    lock.assertHeld();
    return true;
  } catch {
    return false;
  }
}
