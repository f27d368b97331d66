import type { EventEmitter } from "node:events";
import type { Server } from "node:http";
import type { Http2SecureServer } from "node:http2";
import { expectTypeOf, it } from "vitest";
import type { DrainableServer } from "../../src/node/io/drain-server.ts";

/** How newer releases of @types/node declare the servers that Hono's `serve` may return. */
interface MappedServer<Events extends Record<keyof Events, unknown[]>> {
  close(): this;
  prependListener<E extends keyof Events>(event: E, listener: (...args: Events[E]) => void): this;
  prependListener(...args: Parameters<EventEmitter["prependListener"]>): this;
}

it("accepts the servers of old and new releases of @types/node", () => {
  expectTypeOf<Server | Http2SecureServer>().toExtend<DrainableServer>();
  expectTypeOf<MappedServer<{ request: [string] }>>().toExtend<DrainableServer>();
});
