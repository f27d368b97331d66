import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServerWritableStream,
  type sendUnaryData,
} from "@grpc/grpc-js";
import { loadDevCertificates, nodeServerName } from "@octopii/certificates";
import type { Contender } from "./contender.ts";

const pass = (bytes: Uint8Array): Buffer => bytes as Buffer;
const defineMethod = (path: string, responseStream: boolean) => ({
  path,
  requestStream: false,
  responseStream,
  requestSerialize: pass,
  requestDeserialize: pass,
  responseSerialize: pass,
  responseDeserialize: pass,
});
const service = {
  echo: defineMethod("/bench/echo", false),
  watch: defineMethod("/bench/watch", true),
};
const handlers = {
  echo: (call: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>) =>
    respond(null, call.request),
  watch: (call: ServerWritableStream<Buffer, Buffer>) => {
    const fill = (): void => {
      while (!call.cancelled && call.write(call.request));
    };
    call.on("drain", fill);
    fill();
  },
};

async function readPem(directory: string): Promise<[ca: Buffer, key: Buffer, chain: Buffer]> {
  const { authorities, privateKey, certificate } = await loadDevCertificates(directory);
  return [Buffer.from(authorities), Buffer.from(privateKey), Buffer.from(certificate)];
}

/** @grpc/grpc-js with mutual TLS, without the cost of protobuf, channelz or a proxy. */
export const grpc: Contender = {
  async serve(certificates) {
    const [ca, key, chain] = await readPem(certificates);
    const server = new Server({ "grpc.enable_channelz": 0 });
    server.addService(service, handlers);
    const tls = ServerCredentials.createSsl(ca, [{ private_key: key, cert_chain: chain }], true);
    return new Promise((resolve, reject) =>
      server.bindAsync("127.0.0.1:0", tls, (error, port) =>
        error ? reject(error) : resolve(`127.0.0.1:${port}`),
      ),
    );
  },
  async connect(address, certificates) {
    const client = new Client(address, credentials.createSsl(...(await readPem(certificates))), {
      "grpc.ssl_target_name_override": nodeServerName,
      "grpc.enable_channelz": 0,
      "grpc.enable_http_proxy": 0,
    });
    return {
      echo: (payload) =>
        new Promise((resolve, reject) =>
          client.makeUnaryRequest(service.echo.path, pass, pass, payload, (error, response) =>
            response === undefined ? reject(error) : resolve(response),
          ),
        ),
      watch: (payload, onMessage) =>
        new Promise((resolve, reject) => {
          const call = client.makeServerStreamRequest(service.watch.path, pass, pass, payload);
          const onData = (): void => {
            if (onMessage()) return;
            resolve();
            call.off("data", onData).cancel();
          };
          call.on("data", onData).on("error", reject);
        }),
      close: async () => client.close(),
    };
  },
};
