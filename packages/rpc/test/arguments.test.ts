import { expect, test } from "vitest";
import {
  cborCodec,
  createRouter,
  createRpc,
  defineMethod,
  defineOneWay,
  textCodec,
} from "../src/index.ts";
import { bytesMethod } from "./support/bytes-method.ts";

const client = () =>
  createRpc().client(wrong({ openStream: () => null, closed: new Promise(() => undefined) }));
const ping = defineOneWay("ping", textCodec);

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  ["dependencies.maxFrameBytes is unknown", () => createRpc(wrong({ maxFrameBytes: 1 }))],
  ["is an await missing?", () => createRpc().client(wrong(Promise.resolve()))],
  ["codecs.response must be a codec", () => defineMethod("m", wrong({ request: textCodec }))],
  ["message must be a codec", () => defineOneWay("m", wrong(cborCodec))],
  ["handler must be a function", () => createRouter().handle(bytesMethod("m"), wrong(undefined))],
  ["result of defineMethod()", () => client().call(wrong(ping), "")],
  [
    "options.timeoutMs must be a number",
    () => client().call(bytesMethod("m"), new Uint8Array(0), { timeoutMs: wrong("5") }),
  ],
  ["options.timeout is unknown", () => client().close(wrong({ timeout: 5 }))],
  [
    'payload for "ping": textCodec.encode(): value must be a string',
    () => client().notify(ping, wrong(5)),
  ],
  ["options.validate is unknown", () => cborCodec(wrong({ validate: String }))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
