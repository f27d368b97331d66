import { hostname } from "node:os";

/** Returns this machine's host name. */
export function systemHostName(): string {
  return hostname();
}
