import { Resolver } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { hostname } from "node:os";

/** The second try waits twice as long, so a name server has about 6 s to respond. */
const queryOptions = { timeout: 2_000, tries: 2 };
/** A recursive server returns SERVFAIL after its own queries have timed out. */
const failureCodes: readonly unknown[] = ["ETIMEOUT", "ESERVFAIL", "ECANCELLED"];

/**
 * Whether `host` is not in the hosts file, and its DNS queries time out or fail on the server.
 *
 * `getaddrinfo` would block on such a name for 10 s or more. Node.js runs only two such calls at a
 * time, so the application's lookups would wait, and so would the exit of the process. These
 * queries use no thread. Their answers are discarded, because only `getaddrinfo` applies all of the
 * system's rules.
 */
export async function isDnsFailing(host: string, signal?: AbortSignal): Promise<boolean> {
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
export async function usesOnlyDns(): Promise<boolean> {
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
