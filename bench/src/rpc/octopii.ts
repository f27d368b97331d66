import {
  bytesCodec,
  connect,
  defineService,
  type ServiceHandlers,
  serve,
  serverStream,
  unary,
} from "@octopii/rpc";
import type { Contender } from "./contender.ts";

const bytes = { request: bytesCodec, response: bytesCodec };
const service = defineService("bench", { echo: unary(bytes), watch: serverStream(bytes) });
const handlers: ServiceHandlers<typeof service> = {
  echo: (payload) => payload,
  async *watch(payload) {
    for (;;) yield payload;
  },
};

/** The typed API with default options. Like grpc-js here, it sends the payload as raw bytes. */
export const octopii: Contender = {
  async serve(certificates) {
    const options = { address: "127.0.0.1:0", certificates, dev: true };
    return (await serve(service, handlers, options)).address;
  },
  async connect(address, certificates) {
    const options = { addresses: [address], certificates, dev: true };
    const { echo, watch, close } = await connect(service, options);
    return {
      echo,
      close,
      async watch(payload, onMessage) {
        for await (const _ of watch(payload)) if (!onMessage()) break;
      },
    };
  },
};
