import { coordinationStore } from "@octopii/coordination";
import { isStoreRejection, type Store } from "@octopii/store";
import { sometimes } from "../adapters/current-run.js";
import { OracleViolation } from "../oracles/violation.js";
import type { SimulatedService } from "../service/service.js";
import { createStoreService } from "./store-service.js";

const names = ["a", "b", "c"];

/** One attempt to take a lock. If it does not release the lock, its lease expires. */
interface Attempt {
  readonly name: string;
  /** Unique to the attempt. */
  readonly holder: string;
  readonly ttlMs: number;
  readonly releases: boolean;
}

/** Creates the service of the `store-locks` profile: clients that compete for a few locks. */
export function lockService(): SimulatedService<Attempt, number> {
  /** What replicas have stored, and what clients have received. */
  const [stored, received] = [new Tokens(), new Tokens()];
  return createStoreService<typeof coordinationStore, Attempt, number>({
    definition: coordinationStore,
    workload: {
      next: ({ random, number }) => ({
        name: random.pick(names),
        holder: `holder ${number}`,
        ttlMs: random.between(100, 400),
        releases: random.chance(3, 4),
      }),
    },
    call: (store, attempt) =>
      tryLock(store, attempt, received).catch((error: unknown) => {
        if (!isStoreRejection(error)) throw error;
        sometimes("lease expired");
        return 0;
      }),
    // Replicas apply entries in order, so each token is first seen in the order of the log.
    checkState: (db) => {
      for (const { key, value } of db.lockHolders.range().entries)
        stored.add(key[0], String(value.value), value.token, stored.getHighest(key[0]));
    },
    findUnfinished: (db) => (db.lockClaims.range().entries.length > 0 ? "leases to expire" : null),
  });
}

/** @returns the fencing token, or 0 if another client holds the lock. */
async function tryLock(
  { commands }: Store<typeof coordinationStore>,
  { name, holder, ttlMs, releases }: Attempt,
  received: Tokens,
): Promise<number> {
  const highest = received.getHighest(name);
  const lease = await commands.leaseGrant(ttlMs);
  const claim = await commands.lockEnqueue({ name, lease, value: holder });
  const token = claim.token || (await commands.leaseKeepAlive(lease)).token;
  if (token !== 0) {
    sometimes("lock granted");
    received.add(name, holder, token, highest);
  }
  if (releases) await commands.leaseRevoke(lease);
  return token;
}

/** Checks that each token of a lock has one holder, and exceeds the tokens before it. */
class Tokens {
  readonly #holders = new Map<string, string>();
  readonly #highest = new Map<string, number>();

  getHighest(name: string): number {
    return this.#highest.get(name) ?? 0;
  }

  /** @param earlier - a token that is known to have been granted before this one. */
  add(name: string, holder: string, token: number, earlier: number): void {
    const known = this.#holders.get(`${name} ${token}`);
    if (known === holder) return;
    if (known !== undefined || token <= earlier) {
      const message = `${holder} got token ${token} for lock ${name}, after ${known ?? "another holder"} got ${known === undefined ? earlier : token}`;
      throw new OracleViolation("fencing token", message);
    }
    this.#holders.set(`${name} ${token}`, holder);
    this.#highest.set(name, Math.max(token, this.getHighest(name)));
  }
}
