import { createRequire } from "node:module";
import { Client, type ClientDuplexStream, credentials } from "@grpc/grpc-js";
import { loadSync, type MethodDefinition, type ServiceDefinition } from "@grpc/proto-loader";

/** A message with the field names of the .proto files. Its 64-bit numbers are strings. */
// biome-ignore lint/suspicious/noExplicitAny: the types are loaded at run time.
export type Message = Record<string, any>;

/** Bounds every wait, so that a missing response fails the run. A busy machine stays below it. */
export const timeoutMs = 60_000;

// These definitions share nothing with the server's, so a wrong field number shows.
const services = loadSync(createRequire(import.meta.url).resolve("etcd3/proto/rpc.proto"), {
  keepCase: true,
  longs: String,
  enums: String,
  defaults: true,
});

function getMethod(name: string): MethodDefinition<Message, Message> {
  const [service, method = ""] = name.split("/");
  return (services[`etcdserverpb.${service}`] as ServiceDefinition)[method] as never;
}

/** A gRPC connection to one server. A method's name has the form `KV/Range`. */
export class EtcdClient {
  readonly #client: Client;

  constructor(address: string) {
    this.#client = new Client(address, credentials.createInsecure(), {
      "grpc.max_receive_message_length": -1,
      "grpc.enable_http_proxy": 0,
      "grpc.initial_reconnect_backoff_ms": 100,
      "grpc.max_reconnect_backoff_ms": 100,
    });
  }

  /** Returns the first response, or `{ failure }` with the status. */
  call(name: string, request: Message): Promise<Message> {
    return new Promise((resolve) => {
      let response: Message = {};
      this.open(name, Date.now() + timeoutMs)
        .once("data", (message: Message) => {
          response = message;
        })
        .once("error", ({ code, details }: Message) => resolve({ failure: { code, details } }))
        .once("end", () => resolve(response))
        .end(request);
    });
  }

  open(name: string, deadline = Infinity): ClientDuplexStream<Message, Message> {
    const { path, requestSerialize, responseDeserialize } = getMethod(name);
    return this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, {
      deadline,
    });
  }

  close(): void {
    this.#client.close();
  }
}
