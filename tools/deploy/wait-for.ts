import { setTimeout as sleep } from "node:timers/promises";

/** Polls until `condition` holds. The deadline is generous, because the machine may be busy. */
export async function waitFor(what: string, condition: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + 90_000;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`Timed out waiting for ${what}.`);
    await sleep(100);
  }
}
