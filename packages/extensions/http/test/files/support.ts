import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { createNode, defineStateMachine, type Files } from "@octopii/core";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { afterAll, onTestFinished } from "vitest";

export const waitLimit = { timeout: 60_000 };

export const album = defineStateMachine({
  name: "album",
  state: { photos: new Map<string, string>() },
  commands: {
    setPhoto: ({ photos }, { id, photo }: { id: string; photo: string }) =>
      void photos.set(id, photo),
  },
  queries: { getPhoto: ({ photos }, id: string) => photos.get(id) },
});

/** Starts one real node for all tests of a file. */
export async function startNode() {
  const directory = createSuiteDirectory();
  const [port] = await reservePorts(1);
  const node = createNode(
    {
      cluster: "development",
      id: 1,
      members: [{ id: 1, address: `127.0.0.1:${port}` }],
      directory: join(directory, "data"),
      certificates: join(directory, "tls"),
      dev: true,
      requestTimeoutMs: waitLimit.timeout,
    },
    { stateMachine: album.create() },
  );
  afterAll(() => node.close());
  await node.start();
  return node;
}

/** Records the streams that are opened through the result. `beforeOpen` can cause a race. */
export function watchFiles(files: Files, beforeOpen?: () => Promise<unknown>) {
  const streams: Readable[] = [];
  const open: Files["open"] = async (name, options) => {
    await beforeOpen?.();
    const stream = await files.open(name, options);
    streams.push(stream);
    return stream;
  };
  const countOpen = () => streams.filter((stream) => !stream.destroyed).length;
  return { ...files, open, streams, countOpen };
}

/** Serves `listener` until the test ends, and returns the URL. */
export async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
