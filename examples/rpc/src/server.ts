import { setTimeout } from "node:timers/promises";
import { type ServiceHandlers, serve } from "@octopii/rpc";
import { address, greeter } from "./greeter.ts";

const handlers: ServiceHandlers<typeof greeter> = {
  // `peer` comes from the caller's certificate, so it cannot be forged.
  greet: ({ name }, { peer }) => `Hello, ${name}! (said to ${peer.name})`,
  async *count(_, { signal }) {
    signal.addEventListener("abort", () => console.log("the caller left the stream"));
    for (let value = 1; ; value++) {
      await setTimeout(100, undefined, { signal });
      yield value;
    }
  },
};

const server = await serve(greeter, handlers, { address, dev: true });
console.log(`listening on ${server.address}`);
process.once("SIGINT", () => void server.close());
