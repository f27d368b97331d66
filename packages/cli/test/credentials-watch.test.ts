import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Logger, TlsCredentials } from "@octopii/interfaces";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { CredentialsWatch } from "../src/config/credentials-watch.js";
import { readNodeCredentials } from "../src/config/node-config.js";
import { temporaryDirectory } from "./support/directories.js";

const directory = temporaryDirectory();
const config = join(directory, "node.json");
const shown: string[] = [];
const warnings: string[] = [];
let refusal: Error | null = null;
let watch: CredentialsWatch;

const put = (certificate: string) => writeFileSync(join(directory, "own.crt"), certificate);
const node = {
  replaceCredentials: async ({ certificate }: TlsCredentials) => {
    if (refusal !== null) throw refusal;
    shown.push(certificate);
  },
};
const nothing = () => undefined;
const logger: Logger = {
  trace: nothing,
  debug: nothing,
  info: nothing,
  error: nothing,
  warn: (_fields, message) => warnings.push(message),
};
const looks = (count: number) => vi.advanceTimersByTimeAsync(count * 2_000);

beforeEach(() => {
  vi.useFakeTimers();
  [shown.length, warnings.length, refusal] = [0, 0, null];
  writeFileSync(
    config,
    JSON.stringify({ certificate: "own.crt", privateKey: "own.key", authorities: "authority.crt" }),
  );
  for (const name of ["own.key", "authority.crt"]) writeFileSync(join(directory, name), name);
  put("first");
  watch = new CredentialsWatch(config, readNodeCredentials(config), node, logger);
});

afterEach(() => {
  watch.close();
  vi.useRealTimers();
});

it("has the node show what its files hold, once", async () => {
  await looks(2);
  expect(shown).toEqual([]);
  put("second");
  await looks(3);
  expect(shown).toEqual(["second"]);
  expect(warnings).toEqual([]);
});

it("tries the same certificate again after it could not be used, and complains once of each reason", async () => {
  refusal = new Error("too many open files");
  put("second");
  await looks(3);
  expect(shown).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining("too many open files")]);
  refusal = null;
  await looks(2);
  expect(shown).toEqual(["second"]);
});

it("tries again after a file could not be read", async () => {
  rmSync(join(directory, "own.crt"));
  await looks(3);
  expect(warnings).toEqual([expect.stringContaining("own.crt")]);
  put("second");
  await looks(2);
  expect(shown).toEqual(["second"]);
  // The next time is news again.
  rmSync(join(directory, "own.crt"));
  await looks(1);
  expect(warnings).toHaveLength(2);
});
