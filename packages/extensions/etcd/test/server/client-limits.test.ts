import { once } from "node:events";
import { type ClientHttp2Session, connect, constants } from "node:http2";
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger, RejectionLog, TimeShare } from "@octopii/common";
import { systemClock as clock, systemScheduler as scheduler } from "@octopii/system";
import { expect, it, onTestFinished } from "vitest";
import { Listener } from "../../src/server/io/listener.js";

const [cluster, host] = ["test", "127.0.0.1"];
const authority = await createAuthority({ cluster });
const issue = async (name: string) => ({
  ...(await issueNodeCertificate(authority, { cluster, name, nodeId: 1, hosts: [host] })),
  authorities: authority.certificate,
});
const credentials = { ada: await issue("ada"), bob: await issue("bob") };

/** Starts a listener that keeps every stream open, and returns a function that connects to it. */
async function listen(limits: { maxConnections: number; maxStreams: number }) {
  const tls = { identify: identifyForCluster({ cluster }), getCredentials: () => credentials.ada };
  const rejections = new RejectionLog(clock, noopLogger);
  const share = new TimeShare({ clock, scheduler });
  const listener = new Listener(tls, { logger: noopLogger, rejections, share }, limits);
  listener.onRequest = ({ respond }) => respond(200);
  const { port } = await listener.listen({ host, port: 0 });
  onTestFinished(() => {
    listener.destroyConnections();
    return listener.close();
  });
  return async (name: keyof typeof credentials): Promise<ClientHttp2Session> => {
    const { certificate: cert, privateKey: key, authorities: ca } = credentials[name];
    const session = connect(`https://${host}:${port}`, { cert, key, ca });
    await once(session, "remoteSettings");
    return session.on("error", () => undefined);
  };
}

/** Resolves with the HTTP status, or with the code that reset the stream. */
function openStream(session: ClientHttp2Session): Promise<unknown> {
  const stream = session.request({ ":method": "POST" }).on("error", () => undefined);
  return new Promise((resolve) => {
    stream.on("response", (headers) => resolve(headers[":status"]));
    stream.on("close", () => resolve(stream.rstCode));
  });
}

it("closes the oldest connection of a name at its limit, and no other client's", async () => {
  const dial = await listen({ maxConnections: 2, maxStreams: 10 });
  const sessions = [];
  for (const name of ["bob", "ada", "ada", "ada"] as const) sessions.push(await dial(name));
  const [oldest] = sessions.splice(1, 1);
  await expect.poll(() => oldest?.destroyed).toBe(true);
  expect(await Promise.all(sessions.map(openStream))).toEqual([200, 200, 200]);
});

it("refuses the streams of a name over its limit, until others have closed", async () => {
  const dial = await listen({ maxConnections: 10, maxStreams: 2 });
  const [first, second, other] = [await dial("ada"), await dial("ada"), await dial("bob")];
  const results = [];
  for (const session of [first, second, second, other]) results.push(await openStream(session));
  expect(results).toEqual([200, 200, constants.NGHTTP2_REFUSED_STREAM, 200]);
  first.destroy();
  await expect.poll(() => openStream(second)).toBe(200);
});
