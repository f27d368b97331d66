import crypto from "node:crypto";
import type { SeededRandom } from "@octopii/testing";
import { replace, replaceDate, replaceExports } from "./other-environments.ts";

/** The clock and the random numbers that the handlers of a typed machine see in a test. */
export interface HandlerEnvironment {
  /** Milliseconds since the Unix epoch. */
  readonly wallTime: number;
  readonly random: SeededRandom;
}

/** Runs synchronous `work` with the global clocks and random sources replaced. */
export function withEnvironment<T>({ wallTime, random }: HandlerEnvironment, work: () => T): T {
  const randomBytes = (size: number): Buffer => Buffer.from(random.bytes(size));
  const fraction = (): number => randomBytes(6).readUIntBE(0, 6) / 2 ** 48;
  const randomInt = (first: number, second?: number): number => {
    const [min, max] = second === undefined ? [0, first] : [first, second];
    return min + Math.floor(fraction() * (max - min));
  };
  const randomUUID = (): string =>
    randomBytes(15)
      .toString("hex")
      .replace(/(.{8})(.{4})(.{3})(.{3})/, "$1-$2-4$3-8$4-");
  const getRandomValues = (view: ArrayBufferView): ArrayBufferView => {
    new Uint8Array(view.buffer, view.byteOffset).set(random.bytes(view.byteLength));
    return view;
  };
  const undos = [
    replaceDate(() => Math.floor(wallTime)),
    replace(performance, { now: () => wallTime }),
    replace(Math, { random: fraction }),
    replace(crypto.webcrypto, { randomUUID, getRandomValues }),
    replaceExports(crypto, { randomUUID, randomBytes, randomInt }),
  ];
  try {
    return work();
  } finally {
    for (const undo of undos) undo();
  }
}
