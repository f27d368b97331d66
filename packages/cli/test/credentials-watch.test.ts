import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Logger, TlsCredentials } from "@octopii/interfaces";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { CredentialsWatch } from "../src/config/credentials-watch.js";
import { readNodeCredentials } from "../src/config/node-config.js";
import { temporaryDirectory } from "./support/directories.js";

const directory = temporaryDirectory();
const config = join(directory, "node.json");
const loaded: string[] = [];
const warnings: string[] = [];
let failure: Error | null = null;
let watch: CredentialsWatch;

const put = (certificate: string) => writeFileSync(join(directory, "own.crt"), certificate);
const node = {
  replaceCredentials: async ({ certificate }: TlsCredentials) => {
    if (failure !== null) throw failure;
    loaded.push(certificate);
  },
};
const nothing = () => undefined;
const logger: Logger = {
  trace: nothing,
  debug: nothing,
  info: nothing,
  error: nothing,
  warn: (fields, message) => warnings.push(`${message}: ${fields.error}`),
};
const advancePolls = (count: number) => vi.advanceTimersByTimeAsync(count * 2_000);

beforeEach(() => {
  vi.useFakeTimers();
  [loaded.length, warnings.length, failure] = [0, 0, null];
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

it("loads a changed certificate exactly once", async () => {
  await advancePolls(2);
  expect(loaded).toEqual([]);
  put("second");
  await advancePolls(3);
  expect(loaded).toEqual(["second"]);
  expect(warnings).toEqual([]);
});

it("retries a certificate that failed to load, and warns once per cause", async () => {
  failure = new Error("too many open files");
  put("second");
  await advancePolls(3);
  expect(loaded).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining("too many open files")]);
  failure = null;
  await advancePolls(2);
  expect(loaded).toEqual(["second"]);
});

it("retries after a file could not be read", async () => {
  rmSync(join(directory, "own.crt"));
  await advancePolls(3);
  expect(warnings).toEqual([expect.stringContaining("own.crt")]);
  put("second");
  await advancePolls(2);
  expect(loaded).toEqual(["second"]);
  // The same error is logged again once a poll has succeeded in between.
  rmSync(join(directory, "own.crt"));
  await advancePolls(1);
  expect(warnings).toHaveLength(2);
});
