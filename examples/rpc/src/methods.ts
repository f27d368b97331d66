/** The definitions that the server and the client share. */
import { readFileSync } from "node:fs";
import { identifyForCluster } from "@octopii/certificates";
import { cborCodec, defineMethod, defineOneWay, textCodec } from "@octopii/rpc";
import { createTcpTransport } from "@octopii/transport-tcp";

export const address = `127.0.0.1:${process.env.PORT ?? 7400}`;

export const greet = defineMethod("greeter.greet", {
  request: cborCodec<{ name: string }>(),
  response: cborCodec<{ text: string; to: string }>(),
});
export const dream = defineMethod("greeter.dream", { request: textCodec, response: textCodec });
export const wave = defineOneWay("greeter.wave", textCodec);

/**
 * Creates a transport that presents the certificate of `who` and trusts the example's authority.
 */
export function createTransport(who: "server" | "client") {
  const read = (file: string) => readFileSync(`certificates/${file}`, "utf8");
  const credentials = {
    certificate: read(`${who}.pem`),
    privateKey: read(`${who}.key`),
    authorities: read("authority.pem"),
  };
  return createTcpTransport({
    credentials,
    identify: identifyForCluster({ cluster: "greetings" }),
  });
}
