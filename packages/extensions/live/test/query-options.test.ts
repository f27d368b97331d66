import { StoreError, StoreRejection } from "@octopii/store";
import { QueryClient, QueryObserver } from "@tanstack/query-core";
import { expect, it } from "vitest";
import { advance, createServer } from "./support.js";

function setUp() {
  const server = createServer();
  const [client, live] = [new QueryClient(), server.openTab()];
  /** Does what `useQuery` does. */
  function mount(options = {}) {
    const observer = new QueryObserver(client, {
      ...live.nested.value.queryOptions(0),
      ...options,
    });
    const shown: unknown[] = [];
    const unmount = observer.subscribe(({ data }) => {
      if (data !== shown.at(-1)) shown.push(data);
    });
    const render = () => observer.setOptions({ ...observer.options });
    return { shown, unmount, render, read: () => observer.getCurrentResult() };
  }
  return { server, client, mount };
}

it("keeps the data during an outage, and clears it when access is revoked", async () => {
  const { server, client, mount } = setUp();
  const { read } = mount();
  await advance();
  server.set(new StoreError("OCTOPII_UNAVAILABLE", "No leader."));
  await advance();
  const failureReason = { code: "OCTOPII_UNAVAILABLE" };
  expect(read()).toMatchObject({ data: "first", error: null, failureReason });
  server.set(undefined);
  await advance(5_000);
  expect(read()).toMatchObject({ status: "success", data: undefined, failureReason: null });
  server.set("second");
  await advance();
  server.set(new StoreRejection("REVOKED", new Date(1)));
  await advance();
  expect(read()).toMatchObject({ data: undefined, error: { code: "REVOKED", data: new Date(1) } });
  server.set("third");
  void client.resetQueries();
  await advance();
  expect(read()).toMatchObject({ data: "third", error: null });
});

it("does not show the server's initial data again after access is revoked", async () => {
  const { server, mount } = setUp();
  const { read, render } = mount({ initialData: { result: "rendered" } });
  await advance();
  server.set(new StoreRejection("REVOKED", undefined));
  await advance();
  render();
  expect(read()).toMatchObject({ data: undefined, error: { code: "REVOKED" } });
});

it("shows the newer of two results that arrive together", async () => {
  const { server, mount } = setUp();
  const toEvent = (revision: number) =>
    `data: ${JSON.stringify({ index: 0, revision, result: `[${revision}]` })}\n\n`;
  server.fetch.mockResolvedValueOnce(new Response(toEvent(1) + toEvent(2)));
  const { shown } = mount();
  await advance(100);
  expect(shown).toEqual([1, 2]);
});

it("subscribes once for two components, until the last one unmounts", async () => {
  const { server, client, mount } = setUp();
  mount().unmount(); // as React's strict mode does
  const first = mount({ initialData: { result: "rendered" } });
  await advance();
  const second = mount();
  await client.cancelQueries();
  await advance();
  first.unmount();
  server.set("second");
  await advance();
  expect([second.read().data, server.countSubscriptions()]).toEqual(["second", 1]);
  second.unmount();
  await advance();
  expect(server.countStreams()).toBe(0);
});

it("stops retrying when a component unmounts before its first result", async () => {
  const { server, mount } = setUp();
  server.fetch.mockRejectedValue(new TypeError("fetch failed"));
  const { unmount } = mount();
  await advance();
  unmount();
  await advance(10_000);
  expect(server.countStreams()).toBe(0);
});
