import type { Duplex } from "node:stream";

/**
 * Selects the connection to drop at a limit. It is an old one rather than the new one, so that
 * stalled peers cannot lock out a legitimate one. Idle peers go first, except in the newer half,
 * whose first bytes may still be on their way.
 * @param open - Oldest first, and not empty.
 */
export function selectEvicted<T>(open: ReadonlySet<T>, isIdle: (connection: T) => boolean): T {
  const older = [...open].slice(0, Math.ceil(open.size / 2));
  return older.find(isIdle) ?? (older[0] as T);
}

/** Keeps `socket` in `open` until it closes. Destroys another socket if `open` is full. */
export function admitConnection<T extends Duplex>(
  socket: T,
  open: Set<T>,
  maxConnections: number,
  isIdle: (socket: T) => boolean,
): void {
  if (open.size >= maxConnections) open.delete(selectEvicted(open, isIdle).destroy());
  open.add(socket.once("close", () => open.delete(socket)));
}
