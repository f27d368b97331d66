import { lookup } from "node:dns";
import { Resolver } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { shareAcrossCopies } from "@octopii/common";
import type { ResolvedHost } from "@octopii/interfaces";

/** The second try waits twice as long, so a name server has about 6 s to respond. */
const queryOptions = { timeout: 2_000, tries: 2 };
/** A recursive server returns SERVFAIL after its own queries have timed out. */
const failureCodes: readonly unknown[] = ["ETIMEOUT", "ESERVFAIL", "ECANCELLED"];

type Records = readonly [ResolvedHost, ...ResolvedHost[]];

/** `ended` resolves when the queued lookups of names that DNS fails on have ended. */
const slowLookups = /* @__PURE__ */ shareAcrossCopies("slowLookups.v1", () => ({
  ended: Promise.resolve<unknown>(undefined),
}));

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
  const result = slowLookups.ended.then(() => {
    signal?.throwIfAborted();
    return lookUp(host);
  });
  slowLookups.ended = result.catch(() => undefined);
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

/**
 * Whether `host` is not in the hosts file, and its DNS queries time out or fail on the server.
 *
 * `getaddrinfo` would block on such a name for 10 s or more. Node.js runs only two such calls at a
 * time, so the application's lookups would wait, and so would the exit of the process. These
 * queries use no thread. Their answers are discarded, because only `getaddrinfo` applies all of the
 * system's rules.
 */
async function isDnsFailing(host: string, signal?: AbortSignal): Promise<boolean> {
  const name = host.toLowerCase();
  if (/(^|\.)localhost$/.test(name)) return false;
  if ((await readWords("/etc/hosts", /^\s*[\da-f.:]+\S*\s/)).includes(name)) return false;
  const domains = await readSearchDomains();
  const names = name.endsWith(".") ? [name] : [name, ...domains.map((one) => `${name}.${one}`)];
  signal?.throwIfAborted();
  const resolver = new Resolver(queryOptions);
  const cancel = (): void => resolver.cancel();
  signal?.addEventListener("abort", cancel);
  try {
    await Promise.any(names.flatMap((one) => [resolver.resolve4(one), resolver.resolve6(one)]));
    return false;
  } catch (error) {
    return (error as AggregateError).errors.some(({ code }) => failureCodes.includes(code));
  } finally {
    signal?.removeEventListener("abort", cancel);
    cancel();
  }
}

/** Returns the domains that the system appends to a name, by the rules of resolv.conf(5). */
async function readSearchDomains(): Promise<string[]> {
  const listed = await readWords("/etc/resolv.conf", /^(search|domain)\s/);
  const own = /\.(.+)/.exec(hostname())?.slice(1) ?? [];
  return process.env.LOCALDOMAIN?.match(/\S+/g) ?? (listed.length > 0 ? listed : own);
}

/** Whether the system looks for names only in the hosts file and in DNS. */
async function usesOnlyDns(): Promise<boolean> {
  const sources = await readWords("/etc/nsswitch.conf", /^hosts:/);
  return sources.every((source) => source === "files" || source === "dns");
}

/** Returns the words after `prefix` on the lines that have it. An unreadable file has none. */
async function readWords(path: string, prefix: RegExp): Promise<string[]> {
  const text = await readFile(path, "utf8").catch(() => "");
  return text
    .toLowerCase()
    .split("\n")
    .filter((line) => prefix.test(line))
    .flatMap((line) => line.replace(prefix, "").replace(/#.*/, "").match(/\S+/g) ?? []);
}
