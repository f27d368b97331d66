import { StoreError, StoreRejection } from "@octopii/store";
import {
  dehydrate,
  hydrate,
  notifyManager,
  QueryClient,
  QueryObserver,
} from "@tanstack/query-core";
import { describe, expect, it, vi } from "vitest";
import { advance, createServer, toResponse } from "./support.ts";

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
  return { server, client, live, mount };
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
  server.fetch.mockResolvedValueOnce(toResponse(1, 2));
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

it("notifies every component of a revision before a timer or a paint can run", async () => {
  const { server, client, live } = setUp();
  const rendered: unknown[] = [];
  // React's hooks subscribe through `batchCalls`.
  for (const at of [0, 1])
    new QueryObserver(client, live.value.queryOptions(at)).subscribe(
      notifyManager.batchCalls(({ data }) => void rendered.splice(at, 1, data)),
    );
  await advance();
  const { setTimeout } = globalThis;
  server.set("second");
  await new Promise(setImmediate); // The fake timers do not advance.
  expect([rendered, globalThis.setTimeout]).toEqual([["second", "second"], setTimeout]);
});

it("sends no request for another component of a running query", async () => {
  const { server, mount } = setUp();
  mount();
  await advance();
  mount();
  await advance();
  expect(server.fetch).toHaveBeenCalledOnce();
});

it("empties the entry of an ended query, so that useSuspenseQuery throws its error", async () => {
  const { server, client, mount } = setUp();
  mount();
  await advance();
  server.set(new StoreRejection("REVOKED", undefined));
  await advance();
  expect(client.getQueryCache().getAll()[0]?.state).toMatchObject({
    data: undefined,
    status: "error",
  });
});

it("does not refill a disabled query from the former user's stream after a reset", async () => {
  const { server, client, mount } = setUp();
  const [enabled, disabled] = [mount(), mount({ enabled: false })];
  await advance();
  enabled.unmount();
  await client.resetQueries();
  server.set("second");
  await advance();
  expect([disabled.read().data, server.countStreams()]).toEqual([undefined, 0]);
});

it("clears a query that keeps failing alone, advances the others, and recovers", async () => {
  const { server, live, mount } = setUp();
  const { read } = mount();
  await advance();
  server.authorize.mockImplementation((input) => input === 0 && Promise.reject(new Error("bug")));
  const other = mount(live.value.queryOptions(1));
  await advance();
  expect([read().data, other.read().data]).toEqual(["first", undefined]);
  await advance(5_000);
  expect([read().data, read().status, other.read().data]).toEqual([undefined, "pending", "first"]);
  server.authorize.mockReset();
  await advance(5_000);
  expect(read()).toMatchObject({ data: "first", error: null });
});

it("becomes live although its first fetch is cancelled", async () => {
  const { client, mount } = setUp();
  const { read } = mount();
  await client.cancelQueries();
  await advance();
  expect(read().data).toBe("first");
});

it("stops retrying for a suspended component, which may have left", async () => {
  const { server, client, live } = setUp();
  vi.stubGlobal("window", {});
  server.fetch.mockRejectedValue(new TypeError("offline"));
  const fetched = client.fetchQuery(live.value.queryOptions(0));
  await Promise.all([expect(fetched).rejects.toThrow("offline"), advance(40_000)]);
  const requests = server.fetch.mock.calls.length;
  await advance(30_000);
  expect([server.fetch.mock.calls.length, vi.getTimerCount()]).toEqual([requests, 0]);
});

it("subscribes again when a component mounts after the retries have stopped", async () => {
  const { server, client, live, mount } = setUp();
  vi.stubGlobal("window", {});
  const options = live.nested.value.queryOptions(0);
  server.fetch.mockRejectedValue(new TypeError("offline"));
  await Promise.all([client.prefetchQuery(options), advance(40_000)]);
  server.fetch.mockReset();
  client.setQueryData(options.queryKey, { result: "rendered" });
  const { read } = mount();
  await advance();
  expect(read().data).toBe("first");
});

it("keeps the first result of a suspended component while its next query loads", async () => {
  const { client, live } = setUp();
  vi.stubGlobal("window", {});
  const queries = [0, { delayMs: 9_000 }].map((input) => live.value.queryOptions(input));
  for (const options of queries) await Promise.all([client.fetchQuery(options), advance(9_500)]);
  const results = queries.map(({ queryKey }) => client.getQueryData(queryKey));
  expect(results).toEqual([{ result: "first" }, { result: "first" }]);
});

describe("server rendering", () => {
  it("shares no cache entry between clients with their own credentials", () => {
    const { server } = setUp();
    const getKey = () => server.openTab({ headers: () => ({}) }).value.queryOptions(0).queryKey;
    expect(getKey()).not.toEqual(getKey());
  });

  it("fetches one result for each user, and leaves nothing running", async () => {
    const { server, live } = setUp();
    const fetches = [1, 2].map(() => new QueryClient().fetchQuery(live.value.queryOptions(0)));
    await advance();
    expect(await Promise.all(fetches)).toEqual([{ result: "first" }, { result: "first" }]);
    expect([server.fetch.mock.calls.length, server.countStreams()]).toEqual([2, 0]);
  });

  it.each([
    ["/api/live", "from the relative URL /api/live. Prefetch"],
    ["http://127.0.0.1/live", "ECONNREFUSED"],
  ])("fails at once with the cause if it cannot reach %s", async (url, cause) => {
    const { server, client } = setUp();
    server.fetch.mockRejectedValue(
      new TypeError("fetch failed", { cause: new Error("ECONNREFUSED") }),
    );
    const fetched = client.fetchQuery(server.openTab({ url }).value.queryOptions(0));
    await Promise.all([expect(fetched).rejects.toThrow(cause), advance(1)]);
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each(["finished", "streamed"])("makes a %s prefetch live until the unmount", async (kind) => {
    const { server, client, live, mount } = setUp();
    const { queryKey } = live.nested.value.queryOptions(0);
    async function sendFromServer() {
      const rendering = new QueryClient();
      const queryFn = () => new Promise((resolve) => setTimeout(resolve, 100, { result: "old" }));
      void rendering.prefetchQuery({ queryKey, queryFn });
      if (kind === "finished") await advance();
      hydrate(client, dehydrate(rendering, { shouldDehydrateQuery: () => true }));
    }
    vi.stubGlobal("window", {});
    await sendFromServer();
    // `useSuspenseQuery` raises `staleTime` to a second.
    const { staleTime } = Object(live.nested.value.queryOptions(0));
    const { read, unmount } = mount({
      staleTime: (query: unknown) => Math.max(staleTime(query), 1_000),
    });
    await advance();
    expect(read().data).toBe("first");
    await sendFromServer();
    await advance();
    expect(read().data).toBe("first");
    unmount();
    await advance();
    expect(server.countStreams()).toBe(0);
  });
});
