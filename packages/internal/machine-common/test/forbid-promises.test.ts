import { channel } from "node:diagnostics_channel";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { forbidPromises } from "../src/index.ts";

const send = async (): Promise<void> => undefined;

function isAccepted(handler: () => unknown): boolean {
  try {
    forbidPromises(handler, (problem) => new Error(problem));
    return true;
  } catch {
    return false;
  }
}

function callInConsole(work: () => unknown): void {
  const { info } = console;
  console.info = () => void work();
  console.info("line");
  console.info = info;
}

function callInChannel(work: () => unknown): void {
  const lines = channel(Symbol("lines"));
  lines.subscribe(work);
  lines.publish("line");
  lines.unsubscribe(work);
}

it.each([callInConsole, callInChannel])("excuses only the promises inside %o", (callInLogger) => {
  expect(isAccepted(() => callInLogger(send))).toBe(true);
  expect(isAccepted(() => [callInLogger(send), send()])).toBe(false);
  expect(isAccepted(() => [send(), callInLogger(send)])).toBe(false);

  const verdicts: boolean[] = [];
  callInLogger(() => verdicts.push(isAccepted(send)));
  expect(verdicts).toEqual([false]);
});

it("excuses the promises of a module while it loads, but not those of its functions", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "octopii-lazy-"));
  onTestFinished(() => directory.remove());
  const file = join(directory.path, "lazy.cjs");
  writeFileSync(file, "Promise.resolve(); exports.send = async () => {};");
  const load = (): { send: typeof send } => createRequire(import.meta.url)(file);
  expect(isAccepted(load)).toBe(true);
  expect(isAccepted(() => load().send())).toBe(false);
});
