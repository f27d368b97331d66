import { StoreError, StoreRejection } from "@octopii/store";
import { TRPCError } from "@trpc/server";
import { describe, expect, it, vi } from "vitest";
import { advance, crashOldestTab, createServer, toResponse } from "./support.ts";

describe("tabs", () => {
  it("share one stream for 50 queries in each of 10 tabs, and release it", async () => {
    const server = createServer();
    const watches = Array.from({ length: 10 }, () => server.openTab()).flatMap((tab, at) =>
      Array.from({ length: 50 }, (_, query) => server.watch(at * 25 + query, tab)),
    );
    await advance();
    server.set("second");
    await advance();
    for (const { seen } of watches) expect(seen).toEqual(["first", "second"]);
    expect([server.countStreams(), server.countSubscriptions()]).toEqual([1, 275]);
    for (const { stop } of watches) stop();
    await advance(5_000);
    expect([server.countStreams(), server.countSubscriptions(), vi.getTimerCount()]).toEqual([
      0, 0, 0,
    ]);
  });

  it.each(["closes", "crashes"])("continue when the tab with the stream %s", async (how) => {
    const server = createServer();
    const oldest = server.watch();
    await advance();
    const { seen } = server.watch();
    await advance();
    if (how === "closes") oldest.stop();
    else crashOldestTab();
    server.set("second");
    await advance(how === "closes" ? 500 : 7_000);
    expect(seen).toEqual(["first", "second"]);
  });

  it.each([
    ["an object", (token: string) => ({ token })],
    ["a Headers object", (token: string) => new Headers({ token }) as never],
  ])("do not share a stream if their headers differ, as %s", async (_, toHeaders) => {
    const server = createServer();
    for (const token of "ab") server.watch(0, server.openTab({ headers: toHeaders(token) }));
    await advance();
    expect(server.countStreams()).toBe(2);
  });

  it("send the headers with which they joined a stream", async () => {
    const server = createServer();
    const headers = { token: "guest" };
    server.watch(0, server.openTab({ headers }));
    await advance();
    headers.token = "admin";
    server.watch(0, server.openTab({ headers: { token: "guest" } }));
    await advance();
    const sent = server.fetch.mock.calls.map(([, init]) => new Headers(init.headers).get("token"));
    expect(sent).toEqual(["guest", "guest"]);
  });

  it("do not share a stream if functions return their headers", async () => {
    const server = createServer();
    for (const token of "ab") server.watch(0, server.openTab({ headers: () => ({ token }) }));
    await advance();
    expect(server.countStreams()).toBe(2);
  });

  it("ignore the late events of a former leader", async () => {
    const server = createServer();
    const oldest = server.watch();
    await advance();
    const post = vi.spyOn(BroadcastChannel.prototype, "postMessage");
    const { seen } = server.watch();
    await advance();
    const at = post.mock.calls.findIndex(([message]) => "updates" in Object(message));
    const [message, channel] = [post.mock.calls[at]?.[0], post.mock.contexts[at]];
    post.mockRestore();
    oldest.stop();
    server.set("second");
    await advance();
    new BroadcastChannel(Object(channel).name).postMessage(message);
    await advance();
    expect(seen).toEqual(["first", "second"]);
  });

  it("do not share a stream if a relative url leads to different handlers", async () => {
    const server = createServer();
    const tabs = ["a", "b"].map((tenant) => {
      vi.stubGlobal("document", { baseURI: `http://127.0.0.1/${tenant}/` });
      return server.openTab({ url: "live" });
    });
    vi.stubGlobal("document", undefined);
    for (const tab of tabs) server.watch(0, tab);
    await advance();
    const addresses = server.fetch.mock.calls.map(([address]) => address);
    expect(addresses).toEqual(["http://127.0.0.1/a/live", "http://127.0.0.1/b/live"]);
  });

  it("pause while they are hidden", async () => {
    const server = createServer();
    const [page, document] = [new EventTarget(), { hidden: false }];
    vi.stubGlobal("document", document).stubGlobal(
      "addEventListener",
      page.addEventListener.bind(page),
    );
    const setHidden = (hidden: boolean) => {
      document.hidden = hidden;
      page.dispatchEvent(new Event("visibilitychange"));
      return advance();
    };
    const { seen } = server.watch();
    await advance();
    await setHidden(true);
    expect(server.countStreams()).toBe(0);
    server.set("second");
    await setHidden(false);
    expect(seen).toEqual(["first", "second"]);
  });
});

describe("a subscription", () => {
  it.each([
    ["an error status", async () => new Response("Bad Gateway", { status: 502 })],
    ["a network error", () => Promise.reject(new TypeError("fetch failed"))],
    ["a proxy without a route", async () => new Response("Not Found", { status: 404 })],
    ["a rate limit", async () => new Response("", { status: 429 })],
    ["an empty stream", async () => toResponse()],
  ])("recovers from a closed node and a minute of %s", async (_, respond) => {
    const server = createServer();
    const { seen } = server.watch();
    await advance();
    server.fetch.mockImplementation(respond);
    server.set(new StoreError("OCTOPII_CLOSED", "Closed."));
    await advance(60_000);
    expect(server.fetch.mock.calls.length).toBeLessThan(30);
    server.fetch.mockReset();
    server.set("first");
    await advance(5_000);
    expect(seen).toEqual(["first", "OCTOPII_CLOSED", "DISCONNECTED", "first"]);
  });

  it("leaves a silent server", async () => {
    const server = createServer();
    server.fetch.mockImplementationOnce(
      (_, { signal }) => new Promise((_, reject) => signal?.addEventListener("abort", reject)),
    );
    const { seen } = server.watch();
    await advance(16_000);
    expect(seen).toEqual(["DISCONNECTED", "first"]);
  });

  it("notices neither an idle stream nor its renewal", async () => {
    const server = createServer();
    const { seen } = server.watch();
    await advance(130_000);
    expect([seen, server.fetch.mock.calls.length]).toEqual([["first"], 3]);
  });

  it.each([200, 204, 302, 400, 405, 413, 501])(
    "ends at a status of %i without a stream",
    async (status) => {
      const server = createServer();
      const { seen } = server.watch();
      await advance();
      server.fetch.mockImplementation(async () => new Response(null, { status }));
      await advance(120_000);
      expect([seen, server.fetch.mock.calls.length]).toEqual([["first", "ENDED"], 2]);
    },
  );

  it("ignores an event that was cut off", async () => {
    const server = createServer();
    const whole = toResponse(1, 2);
    server.fetch.mockResolvedValueOnce(new Response((await whole.text()).slice(0, -1), whole));
    const { seen } = server.watch();
    await advance();
    expect(seen).toEqual([1, "first"]);
  });

  it("sends the current token, and retries if getting it fails or hangs", async () => {
    const server = createServer();
    let tokens = 0;
    const headers = vi.fn(async () => ({ token: `${++tokens}` }));
    headers
      .mockRejectedValueOnce(new Error("offline"))
      .mockReturnValueOnce(new Promise(() => undefined));
    const { seen } = server.watch(0, server.openTab({ headers }));
    await advance(80_000);
    const sent = server.fetch.mock.calls.map(([, init]) => new Headers(init.headers).get("token"));
    expect([seen, sent]).toEqual([
      ["DISCONNECTED", "first"],
      ["1", "2"],
    ]);
  });

  it("ends at a rejection", async () => {
    const server = createServer();
    const { seen } = server.watch();
    await advance();
    server.set(new StoreRejection("REVOKED", undefined));
    await advance();
    server.set("second");
    await advance(10_000);
    expect([seen, server.countStreams()]).toEqual([["first", "REVOKED"], 0]);
  });

  it.each(["createContext", "a proxy"])("ends within a minute once %s refuses it", async (who) => {
    const server = createServer();
    const { seen } = server.watch();
    await advance();
    if (who === "a proxy") server.fetch.mockResolvedValue(new Response("", { status: 401 }));
    server.createContext.mockImplementation(() => {
      throw new TRPCError({ code: "UNAUTHORIZED" });
    });
    await advance(61_000);
    expect([seen, server.countStreams()]).toEqual([["first", "UNAUTHORIZED"], 0]);
  });

  it("continues while another query of its stream fails", async () => {
    const server = createServer();
    const [failing, working] = [server.watch(new Set()), server.watch()];
    await advance(10_000);
    server.set("second");
    await advance();
    expect([failing.seen, working.seen]).toEqual([["INTERNAL_SERVER_ERROR"], ["first", "second"]]);
  });

  it("gets a slow first result while another query of its stream keeps failing", async () => {
    const server = createServer();
    server.watch(new Set());
    const slow = server.watch({ delayMs: 8_000 });
    await advance(9_000);
    expect([slow.seen, server.fetch.mock.calls.length]).toEqual([["first"], 2]);
  });

  it("is retried although another query of its stream has no first result", async () => {
    const server = createServer();
    server.set(new StoreError("OCTOPII_BUSY", "Busy."));
    const { seen } = server.watch();
    server.watch({ delayMs: 3_600_000 });
    await advance();
    server.set("second");
    await advance(16_000);
    expect(seen).toEqual(["OCTOPII_BUSY", "second"]);
  });

  it("refuses an input that would fail the shared request", () => {
    const server = createServer();
    expect(() => server.watch("x".repeat(20_000))).toThrow("exceeds 16384 characters");
    expect(() => server.watch(JSON.parse('{"__proto__":1}'))).toThrow("__proto__");
    expect(() => server.watch({ pattern: /a/ })).toThrow("type RegExp");
  });

  it("keeps the types of an input", async () => {
    const server = createServer();
    const bytes = new Uint8Array([1, 2]);
    const map = new Map([[1n, new Set([["Date", "1"]])]]);
    const input = [new Date(1), map, bytes.subarray(1), { a: undefined, b: null }, -Infinity, NaN];
    server.watch([...input, Object.create(null)]);
    await advance();
    expect(server.authorize).toHaveBeenCalledWith([...input, {}]);
  });

  it("reports a createContext that hangs, and recovers", async () => {
    const server = createServer();
    const { seen } = server.watch();
    await advance();
    server.createContext.mockReturnValueOnce(new Promise(() => undefined));
    await advance(71_000);
    expect(seen).toEqual(["first", "TIMEOUT", "first"]);
  });
});

describe("a page", () => {
  async function openPage() {
    const server = createServer();
    const tab = server.openTab();
    const [one, other] = [server.watch("one", tab), server.watch("other", tab)];
    await advance();
    return { server, tab, one, other };
  }

  it("waits for a slow procedure of a query that it shows", async () => {
    const { server, tab, one, other } = await openPage();
    server.authorize.mockImplementation(
      (input) => input === "other" && new Promise((resolve) => setTimeout(resolve, 2_000)),
    );
    server.watch("new", tab);
    await advance();
    server.set("second");
    await advance();
    expect(one.seen).toEqual(["first"]);
    await advance(2_000);
    for (const { seen } of [one, other]) expect(seen).toEqual(["first", "second"]);
  });

  it("keeps its revision while a query that it shows is retried, unlike another tab", async () => {
    const { server, one, other } = await openPage();
    server.authorize.mockImplementation((input) => {
      if (input === "other") throw new TRPCError({ code: "TOO_MANY_REQUESTS" });
    });
    const elsewhere = server.watch("one");
    await advance();
    server.set("second");
    await advance();
    expect([one.seen, elsewhere.seen]).toEqual([
      ["first", "TOO_MANY_REQUESTS"],
      ["first", "second"],
    ]);
    other.stop();
    await advance();
    expect(one.seen.at(-1)).toBe("second");
  });

  it("reports a procedure that hangs, and then continues without it", async () => {
    const { server, tab, one } = await openPage();
    server.authorize.mockImplementation(
      (input) => input === "other" && new Promise(() => undefined),
    );
    await advance(71_000);
    expect(one.seen).toEqual(["first", "TIMEOUT", "first"]);
    const { seen } = server.watch("new", tab);
    await advance(5);
    expect(seen).toEqual(["first"]);
  });

  it("does not wait for a new query that is slow or fails", async () => {
    const { server, tab, one } = await openPage();
    for (const input of [new Set(), { delayMs: 8_000 }]) server.watch(input, tab);
    await advance();
    server.set("second");
    await advance();
    expect(one.seen).toEqual(["first", "second"]);
  });

  it("opens each of a chain of queries with one request and no delay", async () => {
    const { server, tab } = await openPage();
    for (const input of [1, 2, 3]) {
      const { seen } = server.watch(input, tab);
      await advance(5);
      expect([seen, server.fetch.mock.calls.length]).toEqual([["first"], 1 + input]);
    }
  });

  it("advances while it opens queries faster than one procedure answers", async () => {
    const { server, tab, one } = await openPage();
    server.authorize.mockImplementation(
      (input) => input === "other" && new Promise((resolve) => setTimeout(resolve, 400)),
    );
    for (let key = 0; key < 10; key++) {
      server.watch(key, tab);
      await advance(100);
      server.set("second");
    }
    expect(one.seen).toEqual(["first", "second"]);
  });

  it("reports a procedure that hangs, although it keeps opening queries", async () => {
    const { server, tab, one } = await openPage();
    server.authorize.mockImplementation(
      (input) => input === "other" && new Promise(() => undefined),
    );
    server.fetch.mockImplementation(async (address, init) => {
      await new Promise((resolve) => setTimeout(resolve, 100));
      return server.handler(new Request(address, init));
    });
    for (let key = 0; key < 4; key++) {
      server.watch(key, tab);
      await advance(3_000);
      server.set("second");
    }
    expect(one.seen).toEqual(["first", "TIMEOUT", "second"]);
  });

  it("gets a slow first result, although it keeps opening queries", async () => {
    const { server, tab } = await openPage();
    const { seen } = server.watch({ delayMs: 1_500 }, tab);
    for (let key = 0; key < 4; key++) {
      await advance(1_000);
      server.watch(key, tab);
    }
    expect(seen).toEqual(["first"]);
  });

  it("advances after a slow procedure fails once, although it keeps opening queries", async () => {
    const { server, tab, one, other } = await openPage();
    let failures = 1;
    server.authorize.mockImplementation(async (input) => {
      if (input !== "other") return;
      await new Promise((resolve) => setTimeout(resolve, 1_500));
      if (failures-- > 0) throw new TRPCError({ code: "TOO_MANY_REQUESTS" });
    });
    for (let key = 0; key < 8; key++) {
      server.watch(key, tab);
      await advance(1_000);
      server.set("second");
    }
    expect([one.seen.at(-1), other.seen.at(-1)]).toEqual(["second", "second"]);
  });

  it("does not wait for a slow query that it has closed", async () => {
    const { server, tab, other } = await openPage();
    server.authorize.mockImplementation(
      (input) => input === "other" && new Promise(() => undefined),
    );
    server.watch("new", tab);
    await advance();
    other.stop();
    const { seen } = server.watch("next", tab);
    await advance(5);
    expect(seen).toEqual(["first"]);
  });

  it("receives no result again if each request reaches another server", async () => {
    const { server, tab, one } = await openPage();
    const bodies: Promise<string>[] = [];
    server.fetch.mockImplementation(async (address, init) => {
      const response = await server.createHandler()(new Request(address, init));
      bodies.push(response.clone().text());
      return response;
    });
    for (const key of [1, 2]) {
      server.watch(key, tab);
      await advance();
    }
    server.set("second");
    await advance();
    expect((await bodies[0])?.match(/"result"/g)).toHaveLength(1);
    expect(one.seen).toEqual(["first", "second"]);
  });

  it("closes a query on the server when its result next changes", async () => {
    const { server, other } = await openPage();
    other.stop();
    await advance();
    expect(server.fetch).toHaveBeenCalledOnce();
    server.set("second");
    await advance();
    expect(server.countSubscriptions()).toBe(1);
  });
});
