import { lookup } from "node:dns";
import { isIP } from "node:net";
import { hostname } from "node:os";
import type { ResolvedHost } from "@octopii/interfaces";
import { isDnsFailing, usesOnlyDns } from "./is-dns-failing.js";

type Records = readonly [ResolvedHost, ...ResolvedHost[]];

/** Resolves when the queued lookups of names that DNS fails on have ended. */
let slowLookups: Promise<unknown> = Promise.resolve();

/**
 * Normalizes an IPv6 address to the form that sockets report.
 * A zone, as in fe80::1%eth0, is kept.
 */
function canonicalIpv6(host: string): string {
  const [address = host, ...zone] = host.split("%");
  return [new URL(`http://[${address}]`).hostname.slice(1, -1), ...zone].join("%");
}

/** Converts an IPv4-mapped IPv6 address, as Node.js reports for dual-stack sockets, to IPv4. */
function resolveIpv6(address: string): ResolvedHost {
  const host = canonicalIpv6(address);
  const words = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(host)?.slice(1);
  if (words === undefined) return { host, family: 6 };
  const bytes = words
    .map((word) => Number.parseInt(word, 16))
    .flatMap((word) => [word >>> 8, word & 0xff]);
  return { host: bytes.join("."), family: 4 };
}

/**
 * Resolves a host with the system's name resolver, which also reads the hosts file. Fails without
 * calling it if it would only wait for DNS to time out; see {@link isDnsFailing}.
 */
export async function systemResolveHost(host: string, signal?: AbortSignal): Promise<Records> {
  const family = isIP(host);
  if (family === 4) return [{ host, family }];
  if (family === 6) return [resolveIpv6(host)];
  if (process.platform !== "linux" || !(await isDnsFailing(host, signal))) return lookUp(host);
  signal?.throwIfAborted();
  if (await usesOnlyDns()) {
    const message = `EAI_AGAIN: the DNS query for ${host} timed out or failed on the name server`;
    throw Object.assign(new Error(message), { code: "EAI_AGAIN" });
  }
  // Another source, such as mDNS, may know the name. One lookup at a time leaves a thread free.
  const result = slowLookups.then(() => {
    signal?.throwIfAborted();
    return lookUp(host);
  });
  slowLookups = result.catch(() => undefined);
  return result;
}

function lookUp(host: string): Promise<Records> {
  return new Promise((settle, reject) => {
    lookup(host, { all: true }, (error, found) => {
      const [first, ...others] = (found ?? []).map(
        (one): ResolvedHost => ({ host: one.address, family: one.family === 6 ? 6 : 4 }),
      );
      if (first === undefined) reject(error ?? new Error(`${host} has no address`));
      else settle([first, ...others]);
    });
  });
}

/** Returns this machine's host name. */
export function systemHostName(): string {
  return hostname();
}
