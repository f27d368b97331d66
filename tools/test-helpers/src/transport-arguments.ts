import assert from "node:assert/strict";
import type { Transport } from "../../../packages/interfaces/src/index.ts";

/** Creates a transport with valid options and the given dependencies, which may be invalid. */
type CreateTransport = (dependencies: never) => Transport | Promise<Transport>;

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

/** Calls with a wrong argument, by the message that they must fail with. */
const wrongCalls: Readonly<
  Record<string, (transport: Transport, create: CreateTransport) => unknown>
> = {
  "dependencies.idleTimeoutMs is unknown": (_, create) => create(wrong({ idleTimeoutMs: 1 })),
  "options must be an object": (transport) => transport.listen(wrong("127.0.0.1:0")),
  "options.onConnection must be a function": (transport) =>
    transport.listen(wrong({ address: "127.0.0.1:0" })),
  "address must be a string": (transport) => transport.connect(wrong(7000)),
  "options.timeout is unknown": (transport) =>
    transport.connect("127.0.0.1:1", wrong({ timeout: 1 })),
};

/**
 * Returns cases that check how the built-in transports report wrong arguments. The `Transport`
 * contract does not require this.
 */
export function testTransportArguments(
  create: CreateTransport,
): { name: string; run(): Promise<void> }[] {
  return Object.entries(wrongCalls).map(([message, call]) => ({
    name: `rejects a wrong argument with: ${message}`,
    async run() {
      const transport = await create(wrong({}));
      try {
        await assert.rejects(async () => call(transport, create), new RegExp(message));
      } finally {
        await transport.close();
      }
    },
  }));
}
