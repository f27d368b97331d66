import nodeCrypto, * as cryptoExports from "node:crypto";
import { uptime } from "node:os";
import { createRandom } from "@octopii/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { withEnvironment } from "../src/io/handler-environment.ts";

const wallTime = Date.UTC(2030, 0, 2, 3, 4, 5, 6);
const run = <T>(read: () => T, seed = 1, time = wallTime): T =>
  withEnvironment({ wallTime: time, random: createRandom(seed) }, read);
const formatter = new Intl.DateTimeFormat("en", { dateStyle: "short", timeZone: "UTC" });
const call = (target: object, name: string, ...args: unknown[]) =>
  Reflect.get(target, name).apply(target, args);

// These two lists come from the running Node.js, so a source that it adds fails the test.
const temporalClocks = Object.getOwnPropertyNames(Temporal.Now).filter((n) => n !== "timeZoneId");
const cryptoSources = Object.getOwnPropertyNames(nodeCrypto).filter((n) => /rand|rng/i.test(n));

const clocks: Record<string, () => unknown> = {
  "Date.now()": () => Date.now(),
  "new Date()": () => new Date().toISOString(),
  "Date()": () => Date(),
  "a subclass of Date": () => new (class extends Date {})().getTime(),
  "format()": () => formatter.format(),
  "formatToParts()": () => formatter.formatToParts(),
  "performance.now()": () => performance.now(),
  "performance.timeOrigin": () => performance.timeOrigin + performance.now(),
  "process.hrtime()": () => process.hrtime([1, 999_999_999]),
  "process.hrtime.bigint()": () => process.hrtime.bigint(),
  "process.uptime()": () => process.uptime(),
  "os.uptime()": () => uptime(),
  "randomUUIDv7()": () => call(nodeCrypto, "randomUUIDv7"),
  ...Object.fromEntries(temporalClocks.map((name) => [name, () => `${call(Temporal.Now, name)}`])),
};

it.for(Object.entries(clocks))("controls the clock %s", ([, read]) => {
  expect(run(read)).toEqual(run(read));
  expect(run(read, 1, wallTime + 90_000_000)).not.toEqual(run(read));
});

it("gives every clock the same time, in the zone that the caller names", () => {
  expect(run(() => Temporal.Now.instant().epochMilliseconds)).toBe(wallTime);
  expect(run(() => `${Temporal.Now.plainTimeISO("Asia/Tokyo")}`)).toBe("12:04:05.006");
  expect(run(() => [formatter.format(), formatter.format(0)])).toEqual(["1/2/30", "1/1/70"]);
  expect(run(() => call(nodeCrypto, "randomUUIDv7"))).toMatch(
    new RegExp(`^0${wallTime.toString(16).replace(/.{7}/, "$&-")}-7.{3}-8.{3}-.{12}$`),
  );
});

it("controls Date on a build of Node.js without Temporal", () => {
  vi.stubGlobal("Temporal", undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(run(() => Date.now())).toBe(wallTime);
});

function drawFrom(module: object, name: string): unknown {
  if (name.startsWith("randomUUID")) return call(module, name);
  if (name === "randomInt") return call(module, name, 2 ** 40);
  if (/Bytes|rng/.test(name)) return call(module, name, 8);
  const values = new Uint32Array(4);
  call(module, name, values, ...(name === "randomFill" ? [() => undefined] : []));
  return values;
}

const sources: Record<string, () => unknown> = {
  "Math.random": () => Math.random(),
  "the global randomUUID": () => crypto.randomUUID(),
  "the global getRandomValues": () => crypto.getRandomValues(new Uint8Array(8)),
};
for (const name of cryptoSources) {
  sources[name] = () => drawFrom(nodeCrypto, name);
  if (name in cryptoExports) sources[`the imported ${name}`] = () => drawFrom(cryptoExports, name);
}

it.for(Object.entries(sources))("derives %s from the seed", ([, draw]) => {
  expect(run(draw)).toEqual(run(draw));
  expect(run(draw, 2)).not.toEqual(run(draw));
});

it("fills only the elements that randomFillSync() names, and calls a callback", async () => {
  const values = run(() => nodeCrypto.randomFillSync(new Uint32Array(4), 1, 2));
  expect([...values].map(Boolean)).toEqual([false, true, true, false]);
  const bytes = new Promise((resolve) => {
    run(() => nodeCrypto.randomBytes(8, (_, result) => resolve(result)));
  });
  expect(await bytes).toEqual(run(() => nodeCrypto.randomBytes(8)));
});

it("restores every source, also after an error", () => {
  const targets = [Temporal.Now, Intl.DateTimeFormat.prototype, performance, Math, crypto];
  const describe = () => [
    targets.map((target) => Object.getOwnPropertyDescriptors(target)),
    cryptoSources.map((name) => Object.getOwnPropertyDescriptor(nodeCrypto, name)),
    [Date, process.hrtime, uptime, cryptoExports.randomUUID],
  ];
  const before = describe();
  expect(() => run(() => formatter.format(Number.NaN))).toThrow(RangeError);
  expect(describe()).toEqual(before);
});
