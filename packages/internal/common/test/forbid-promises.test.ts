import { channel } from "node:diagnostics_channel";
import { expect, it } from "vitest";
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
