import { StoreError, StoreRejection } from "@octopii/store";
import { TRPCError } from "@trpc/server";
import { describe, expect, it, vi } from "vitest";
import { advance, crashOldestTab, createServer } from "./support.js";

const toResponse = (...events: object[]) =>
  new Response(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(""));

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

  it("do not share a stream if their headers differ", async () => {
    const server = createServer();
    for (const token of "ab") server.watch(0, server.openTab({ headers: { token } }));
    await advance();
    expect(server.countStreams()).toBe(2);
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
    ["a page of HTML", async () => new Response("<html>")],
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

  it("drops an older result", async () => {
    const server = createServer();
    const event = (revision: number) => ({ index: 0, revision, result: `[${revision}]` });
    server.fetch.mockResolvedValueOnce(toResponse(event(5), event(4), event(3)));
    server.set(6, 6);
    const { seen } = server.watch();
    await advance(1_000);
    expect(seen).toEqual([5, 6]);
  });

  it("follows a store whose data was replaced by lower revisions", async () => {
    const server = createServer();
    server.set("old store", 100);
    const { seen } = server.watch();
    await advance();
    server.set("new store", 1);
    await advance(1_000);
    expect(seen).toEqual(["old store", "new store"]);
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
  });
});
