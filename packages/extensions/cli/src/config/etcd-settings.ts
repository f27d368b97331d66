import { getErrorMessage, parseListenAddress } from "@octopii/common";
import type { NodeOptions } from "@octopii/core";
import { InvalidArgumentError, Option } from "commander";
import { integerParser, parseHttpAddress } from "../command/argument-parsers.js";
import { type ConfigFile, formatValue } from "./config-file.js";

/** The settings of the etcd API that a flag, a configuration field or a variable can give. */
export interface EtcdSettings {
  readonly etcd?: string;
  readonly advertiseClientUrls?: string[];
  readonly etcdRetention?: number;
  readonly etcdMaxTxnKeys?: number;
  readonly etcdMaxTxnOps?: number;
  readonly etcdMaxRequestBytes?: number;
  readonly etcdMaxBufferedBytes?: number;
}

const settings: [flags: string, description: string, parse: (text: string) => unknown][] = [
  ["--etcd <address>", "PORT or HOST:PORT for the etcd API", parseHttpAddress],
  ["--advertise-client-urls <urls>", "etcd URLs for clients, separated by commas", parseUrls],
  ["--etcd-retention <seconds>", "compact older etcd revisions", integerParser(1, 31_536_000)],
  ["--etcd-max-txn-keys <n>", "keys in a transaction or lease (default: 10000)", integerParser(1)],
  ["--etcd-max-txn-ops <n>", "operations in a transaction (default: 128)", integerParser(1, 4_096)],
  [
    "--etcd-max-request-bytes <n>",
    "size of a request (default: 1.5 MiB)",
    integerParser(1, 7 * 2 ** 20),
  ],
  [
    "--etcd-max-buffered-bytes <n>",
    "memory of all calls (default: 1 GiB)",
    integerParser(2 ** 20, 2 ** 32 - 1),
  ],
];

export const etcdOptions: readonly Option[] = settings.map(([flags, description, parse]) =>
  new Option(flags, description).argParser(parse),
);

/** The names of the {@link EtcdSettings}. */
export const etcdFields: readonly string[] = etcdOptions.map((option) => option.attributeName());

/** Parses the fields as the flags are parsed. Adds invalid ones to the problems of `file`. */
export function readEtcdSettings(file: ConfigFile): EtcdSettings {
  const values: Record<string, unknown> = {};
  for (const option of etcdOptions) {
    const name = option.attributeName();
    const value = file.get(name);
    try {
      if (value !== undefined) values[name] = option.parseArg?.(String(value), undefined);
    } catch (error) {
      const expected = getErrorMessage(error).replace(/^Expected (.*)\.$/, "$1");
      file.problems.push(`${name} must be ${expected}, but it is ${formatValue(value)}`);
    }
  }
  return values;
}

/** Adds the hosts that etcd clients dial to the certificate of a node that has the secret. */
export function addEtcdHosts(
  options: NodeOptions,
  { etcd = "", advertiseClientUrls = [] }: EtcdSettings,
): NodeOptions {
  if (options.secret === undefined && options.secretFile === undefined) return options;
  const addresses = [etcd, ...advertiseClientUrls.map((url) => url.replace(/^https?:\/\//, ""))];
  const hosts = addresses
    .flatMap((address) => parseListenAddress(address)?.host.replace(/\.$|%.*/, "") ?? [])
    .filter((host) => host !== "0.0.0.0" && host !== "::");
  return { ...options, certificateHosts: [...(options.certificateHosts ?? []), ...hosts] };
}

function parseUrls(text: string): string[] {
  const urls = text.split(",").map((url) => url.trim());
  if (urls.every((url) => /^https?:\/\/(?!0\.0\.0\.0:|\[::\])[^\s/]+:\d{1,5}$/.test(url)))
    return urls;
  throw new InvalidArgumentError("Expected URLs that clients can dial, such as https://db1:2379.");
}
