import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { type ApiServer, startApiServer } from "../../deploy/api-server.js";
import { findProgram } from "../../shared/find-program.js";
import type { Message } from "./client.js";
import { type PartContext, runProgram } from "./part.js";
import { createCluster, findLeader, retry, type Server, withServers } from "./servers.js";

const group = "example.com";
const definition = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `widgets.${group}` },
  spec: {
    group,
    scope: "Namespaced",
    names: { plural: "widgets", kind: "Widget" },
    versions: [
      { name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } },
    ],
  },
};

/** Runs kube-apiserver on three nodes, while they fail and restart. */
export async function runKubernetes(context: PartContext): Promise<void> {
  const { directory } = context;
  const missing = ["kube-apiserver", "kubectl"].find((name) => !findProgram(name));
  if (missing) return context.skip(`${missing} is not installed. Run .ci/install-tools.`);
  const servers = await createCluster(directory, ["memory", "lmdb", "memory"]);
  await withServers(servers, async () => {
    const api = await startApiServer(
      { apiServer: findProgram("kube-apiserver") ?? "" },
      directory,
      [
        `--etcd-servers=${servers.map(({ address }) => `http://${address}`).join(",")}`,
        "--etcd-compaction-interval=4s",
        // Pages and watches of ConfigMaps reach the nodes. Those of widgets use the cache.
        "--watch-cache-sizes=configmaps#0",
      ],
    );
    const collections = [
      new Collection(api, "v1", "ConfigMap"),
      new Collection(api, `${group}/v1`, "Widget"),
    ];
    try {
      await runCases(context, api, servers, collections);
    } finally {
      for (const collection of collections) collection.close();
      await api.close();
    }
  });
}

async function runCases(
  { check, directory }: PartContext,
  api: ApiServer,
  servers: readonly Server[],
  collections: readonly Collection[],
): Promise<void> {
  const kubectl = (...args: string[]) => runKubectl(api, ...args);
  const add = (count: number) => Promise.all(collections.map((one) => one.add(count)));
  const verify = () => Promise.all(collections.map((one) => one.verify()));
  /** Writes before, during and after `fault`. */
  async function addDuring(fault: Promise<void>): Promise<void> {
    const done = fault.then(() => true);
    await Promise.all([
      done,
      (async () => {
        while (!(await Promise.race([done, sleep(150, false)]))) await add(1);
      })(),
    ]);
    await add(3);
    await verify();
  }
  await check("starts", () => api.waitUntilReady());
  let firstVersion = "";
  await check("creates a namespace and a custom resource definition", async () => {
    const namespace = await kubectl("create", "namespace", "test", "--output=json");
    firstVersion = JSON.parse(namespace).metadata.resourceVersion;
    const file = join(directory, "definition.json");
    writeFileSync(file, JSON.stringify(definition));
    await kubectl("create", "--validate=false", `--filename=${file}`);
    await retry(() => kubectl("get", "--raw", `/apis/${group}/v1/widgets`));
  });
  await check("creates, pages and watches", async () => {
    await Promise.all(collections.map((one) => one.startWatching()));
    await add(25);
    await verify();
  });
  await check("continues after the leader is killed", async () => {
    const leader = await findLeader(servers);
    await addDuring(leader.stop("SIGKILL"));
    leader.start();
    await leader.waitUntilReady();
  });
  await check("continues through a rolling restart", () => addDuring(restart(servers)));
  await check("compacts", async () => {
    const query = `resourceVersion=${firstVersion}&resourceVersionMatch=Exact`;
    const read = () => kubectl("get", "--raw", `/api/v1/configmaps?${query}`);
    await retry(() => assert.rejects(read, /Expired/));
  });
  await check("deletes", async () => {
    await kubectl("delete", "--raw", "/api/v1/namespaces/test/configmaps");
    assert.equal(await kubectl("get", "configmaps", "--output=name"), "");
  });
}

const runKubectl = (api: ApiServer, ...args: string[]): Promise<string> =>
  runProgram("kubectl", [...api.kubectlArguments, "--namespace=test", ...args]);

async function restart(servers: readonly Server[]): Promise<void> {
  for (const server of servers) {
    const isStopped = server.stop("SIGTERM").then(() => true);
    const hasStopped = await Promise.race([isStopped, sleep(30_000, false, { ref: false })]);
    assert(hasStopped, `${server.name} did not exit after SIGTERM.`);
    server.start();
    await server.waitUntilReady();
  }
}

const toName = (index: number): string => `item-${String(index).padStart(4, "0")}`;

/** Creates numbered objects of one kind, and follows them as an informer does. */
class Collection {
  readonly #api: ApiServer;
  readonly #type: { readonly apiVersion: string; readonly kind: string };
  readonly #plural: string;
  readonly #path: string;
  readonly #closing = new AbortController();
  #created = 0;
  /** The number of objects that the watcher knows, and how many of them came from events. */
  #seen = 0;
  #events = 0;
  #version = "";
  #error: unknown;

  constructor(api: ApiServer, apiVersion: string, kind: string) {
    this.#api = api;
    this.#type = { apiVersion, kind };
    this.#plural = `${kind.toLowerCase()}s`;
    this.#path = `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}/namespaces/test/${this.#plural}`;
  }

  async add(count: number): Promise<void> {
    for (const end = this.#created + count; this.#created < end; this.#created++) {
      const resource = { ...this.#type, metadata: { name: toName(this.#created) } };
      let attempts = 0;
      await retry(async () => {
        attempts++;
        const { status, body } = await this.#api.post(`${this.#path}?timeout=5s`, resource);
        // An attempt that failed during a fault may have been committed.
        assert(status === 201 || (status === 409 && attempts > 1), body);
      });
    }
  }

  /** Checks that a paged list has every object, and that the watch delivers a new one. */
  async verify(): Promise<void> {
    // A compaction between two pages expires the list.
    const listed = await retry(
      () => runKubectl(this.#api, "get", this.#plural, "--chunk-size=10", "--output=name"),
      ({ message }) => /too old|Expired|TooManyRequests/.test(message),
    );
    const expected = Array.from({ length: this.#created }, (_, index) => toName(index));
    assert.deepEqual(listed.match(/item-\d+/g), expected);
    const events = this.#events;
    await retry(
      async () => {
        if (this.#error) throw this.#error;
        if (this.#events === events) await this.add(1);
        await sleep(50);
        assert(this.#events > events, `The watch of ${this.#plural} delivers no events.`);
        assert.equal(this.#seen, this.#created, `The watch of ${this.#plural} is behind.`);
      },
      (error) => error !== this.#error,
    );
  }

  async startWatching(): Promise<void> {
    await this.#list();
    this.#watch().catch((error: unknown) => {
      this.#error = error;
    });
  }

  close(): void {
    this.#closing.abort();
  }

  async #list(): Promise<void> {
    const list = await retry(
      () => runKubectl(this.#api, "get", "--raw", this.#path),
      () => !this.#closing.signal.aborted,
    );
    const { items, metadata } = JSON.parse(list);
    assert(items.length >= this.#seen, `A list of ${this.#plural} has lost objects.`);
    [this.#seen, this.#version] = [items.length, metadata.resourceVersion];
  }

  /** A watch may end or expire at any time, but must not skip or repeat an object. */
  async #watch(): Promise<void> {
    for (const { signal } = this.#closing; !signal.aborted; await sleep(200)) {
      const url = `${this.#path}?watch=true&resourceVersion=${this.#version}`;
      const args = [...this.#api.kubectlArguments, "get", "--raw", url];
      const child = spawn(findProgram("kubectl") ?? "", args, {
        signal,
        stdio: ["ignore", "pipe", "ignore"],
      });
      // The abort is reported as an error.
      child.on("error", () => undefined);
      for await (const line of createInterface(child.stdout)) {
        const { type, object }: Message = JSON.parse(line);
        if (type === "ERROR" && object.code === 410) await this.#list();
        if (type !== "ADDED") continue;
        assert.equal(object.metadata.name, toName(this.#seen++));
        this.#version = object.metadata.resourceVersion;
        this.#events++;
      }
    }
  }
}
