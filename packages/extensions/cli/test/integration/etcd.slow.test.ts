import { readFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { createDevDirectory, temporaryDirectory } from "../support/directories.js";
import { checkBuild, octopii, start } from "../support/program.js";

const root = temporaryDirectory();

beforeAll(checkBuild);

it("serves the etcd API with mutual TLS beside the key-value store", async () => {
  const directory = createDevDirectory(join(root, "dev"));
  const [basePort, port] = await reservePorts(2);
  const ports = [`--base-port=${basePort}`, `--etcd=${port}`];
  const run = start(["dev", "--directory", directory, "--nodes=1", ...ports]);
  onTestFinished(async () => {
    run.child.kill("SIGTERM");
    await run.ended;
  });
  await run.seen(/^ node +role /m);
  const read = (flag: string) => {
    // A path with a space is quoted.
    const match = new RegExp(`etcdctl .*--${flag} (?:["'](.+?)["']|(\\S+))`).exec(
      run.output.stdout,
    );
    return readFileSync(match?.[1] ?? match?.[2] ?? "");
  };
  const put = (identity: object) =>
    new Promise((resolve, reject) => {
      const options = { method: "POST", ca: read("cacert"), agent: false, ...identity };
      request(`https://127.0.0.1:${port}/v3/kv/put`, options, (body) => resolve(json(body)))
        .on("error", reject)
        .end(JSON.stringify({ key: btoa("a") }));
    });
  await expect(put({})).rejects.toThrow();
  const response = await put({ cert: read("cert"), key: read("key") });
  expect(response).toMatchObject({ header: { revision: "2" } });
  const config = join(directory, "client.json");
  expect(await octopii("kv", "put", "a", "b", "--config", config)).toMatchObject({ code: 0 });
}, 120_000);
