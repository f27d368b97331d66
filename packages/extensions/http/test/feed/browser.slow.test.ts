// Chromium follows a topic through a web server, which is a client of three processes.

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { connect } from "@octopii/store";
import { createRealCluster, kill } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished, type TestContext, vi } from "vitest";
import { sendResponse, toEventStream } from "../../src/index.ts";
import { requireProgram } from "../metrics/programs.ts";
import { activity, type tracker } from "./tracker.ts";

const patiently = { timeout: 60_000 };
const html = `<script>
  seen = [];
  const feed = new EventSource("/feed");
  feed.onmessage = ({ data }) => seen.push(JSON.parse(data));
  feed.addEventListener("reset", () => seen.push("reset"));
</script>`;

async function ask(child: ChildProcess, message: object): Promise<unknown> {
  child.send(message);
  return (await once(child, "message"))[0];
}

async function openSite(context: TestContext) {
  const browser = await chromium.launch({ executablePath: requireProgram("chromium", context) });
  onTestFinished(() => browser.close());
  const { root, addresses, fork, issueClient } = await createRealCluster({ cluster: "tracker" });
  const startNodes = (getChanges: (id: number) => object) =>
    Promise.all(
      [1, 2, 3].map(async (id) => {
        const child = await fork(new URL("./tracker-node.ts", import.meta.url), id, getChanges(id));
        await once(child, "message");
        return child;
      }),
    );
  const credentials = await issueClient();
  const connectStore = () => {
    const options = { addresses, credentials, requestTimeoutMs: patiently.timeout };
    const store = connect<typeof tracker>({ ...options, transport: "tcp" });
    onTestFinished(() => store.close());
    return store;
  };
  const [port] = await reservePorts(1);
  const requestedIds: unknown[] = [];
  /** Returns a function that stops the server without ending its responses. */
  async function startServer() {
    const store = connectStore();
    const server = createServer((request, response) => {
      if (request.url !== "/feed")
        return void response.setHeader("content-type", "text/html").end(html);
      const lastEventId = request.headers["last-event-id"];
      requestedIds.push(lastEventId);
      const events = activity.events(store, lastEventId);
      void sendResponse(response, toEventStream(events, { maxDurationMs: Infinity }));
    });
    const stop = () => server.close().closeAllConnections();
    onTestFinished(stop);
    await once(server.listen(port, "127.0.0.1"), "listening");
    return stop;
  }
  const page = await browser.newPage();
  const open = () => page.goto(`http://127.0.0.1:${port}/`);
  const readSeen = () => page.evaluate("seen");
  return { root, startNodes, connectStore, startServer, requestedIds, open, readSeen };
}

it("misses and repeats nothing, and resets once after a trim or a restore", async (context) => {
  const site = await openSite(context);
  let nodes = await site.startNodes(() => ({}));
  let stopServer = await site.startServer();
  let writer = site.connectStore();
  const expected: unknown[] = ["reset"];
  const expectSeen = () => expect.poll(site.readSeen, patiently).toEqual(expected);
  async function append(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      await activity.append(writer, expected.length);
      expected.push(expected.length);
    }
  }
  async function expectOneReset(): Promise<void> {
    expected.push("reset");
    await expectSeen();
    await append(2);
    await expectSeen();
  }
  await site.open();
  await expectSeen();
  await append(5);

  const findLeader = async () =>
    (await Promise.all(nodes.map((one) => ask(one, {})))).indexOf(true);
  const leader = nodes[
    await vi.waitFor(async () => {
      const index = await findLeader();
      expect(index).not.toBe(-1);
      return index;
    }, patiently)
  ] as ChildProcess;
  await Promise.all([append(20), kill(leader)]);
  nodes = nodes.filter((one) => one !== leader);
  await expectSeen();
  expect(site.requestedIds).toEqual([undefined]);

  await append(5);
  stopServer();
  await append(5);
  stopServer = await site.startServer();
  await append(5);
  await expectSeen();

  await writer.commands.flood();
  await expectOneReset();

  const restoreFrom = join(site.root, "tracker.backup");
  await ask(nodes[0] as ChildProcess, { backupTo: restoreFrom });
  async function restore(name: string): Promise<void> {
    await Promise.all(nodes.map(kill));
    const getChanges = (id: number) => ({ restoreFrom, directory: join(site.root, name + id) });
    nodes = await site.startNodes(getChanges);
    writer = site.connectStore();
  }
  await restore("first");
  await expectOneReset();
  expect(site.requestedIds).toHaveLength(2);

  // The same two events while the page is disconnected. This restore also loses messages.
  for (const cause of [() => writer.commands.flood(), () => restore("second")]) {
    stopServer();
    await cause();
    stopServer = await site.startServer();
    await expectOneReset();
  }
}, 300_000);
