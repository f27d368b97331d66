import { linkSignals, onAbort, sleep } from "@octopii/common";
import type { Host } from "./host.ts";
import { LeaseKeeper } from "./lease-keeper.ts";

interface Session {
  readonly keeper: Promise<LeaseKeeper>;
  /** By lease ID, each aborted when a keep-alive of the session reports that lease's grant. */
  readonly waiters: Map<number, AbortController>;
}

/** The sessions of each coordinator, by TTL. One exists while it has waiters. */
const sessionsByHost = new WeakMap<Host, Map<number, Session>>();

/**
 * Replaces the keep-alives of a waiter with those of a session that it shares with the other
 * waiters, until `signal` aborts. A short wait needs no session. Never rejects: a waiter that
 * cannot be parked, as in a store at its quota, keeps its own keep-alives.
 */
export async function parkWhileWaiting(
  host: Host,
  waiter: LeaseKeeper,
  ttlMs: number,
  signal: AbortSignal,
): Promise<void> {
  await sleep(host.scheduler, ttlMs / 4, signal);
  while (!signal.aborted) {
    const granted = new AbortController();
    const [session, leave] = joinSession(host, ttlMs, waiter.id, granted);
    try {
      const keeper = await session;
      waiter.session = keeper;
      const input = { lease: waiter.id, session: keeper.id };
      if (await host.store.commands.leasePark(input, { signal })) {
        waiter.pause();
        await waitForAbort(signal, keeper.signal, granted.signal);
        waiter.resume();
      }
    } catch {
      // The next round tries again.
    }
    leave();
    await sleep(host.scheduler, ttlMs / 4, signal);
  }
}

function joinSession(
  host: Host,
  ttlMs: number,
  lease: number,
  granted: AbortController,
): [Promise<LeaseKeeper>, () => void] {
  const sessions = sessionsByHost.getOrInsertComputed(host, () => new Map<number, Session>());
  const forget = (): void => {
    if (sessions.get(ttlMs) === session) sessions.delete(ttlMs);
  };
  const open = async (): Promise<LeaseKeeper> => {
    const keeper = await LeaseKeeper.grant(host, "The session", ttlMs, { signal: host.closed });
    onAbort(keeper.signal, forget);
    keeper.onRenewed = (renewal) => {
      for (const id of renewal.granted ?? []) session.waiters.get(id)?.abort();
    };
    keeper.keepAlive();
    return keeper;
  };
  const session: Session = sessions.get(ttlMs) ?? { keeper: open(), waiters: new Map() };
  sessions.set(ttlMs, session);
  session.waiters.set(lease, granted);
  const leave = (): void => {
    session.waiters.delete(lease);
    if (session.waiters.size > 0) return;
    forget();
    session.keeper.then(
      (keeper) => keeper.release(),
      () => undefined,
    );
  };
  return [session.keeper, leave];
}

async function waitForAbort(...signals: readonly AbortSignal[]): Promise<void> {
  const controller = new AbortController();
  const unlink = linkSignals(controller, ...signals);
  if (!controller.signal.aborted) await new Promise((done) => onAbort(controller.signal, done));
  unlink();
}
