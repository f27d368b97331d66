import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, startNode, table } from "@octopii/store";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { QueryClient, QueryObserver } from "@tanstack/query-core";
import { initTRPC } from "@trpc/server";
import { expect, expectTypeOf, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { createLiveClient } from "../src/client/index.ts";
import { createLiveHandler } from "../src/index.ts";
import { decodeInput, encodeInput } from "../src/protocol.ts";
import { url } from "./support.ts";

const row = {
  date: new Date(1),
  map: new Map([[{ id: 1 }, new Set([2n ** 70n])]]),
  numbers: [Number.NaN, -Infinity, 0.1],
  absent: undefined,
  text: "\ud800\n\u2028data: 🐙",
  views: [
    new Uint8Array([1]),
    Float16Array.of(1.5),
    new Float64Array([0.5]),
    new BigInt64Array([-1n]),
  ],
  keys: JSON.parse('{"__proto__":{"a":1},"constructor":2,"toJSON":3}') as object,
  times: [temporalValues, otherTemporalValues],
};

const store = defineStore({
  name: "live",
  tables: { rows: table<typeof row>() },
  commands: {
    grant: ({ db }, user: string) => db.rows.set(user, row),
    revoke: ({ db }, user: string) => db.rows.delete(user),
  },
  queries: {
    row({ db, reject }, { user, since }: { user: string; since: Date }) {
      const found = db.rows.get(user);
      return found ? { found, since } : reject("REVOKED");
    },
  },
});

it("delivers a table's values with their types, until the query rejects", async () => {
  const root = mkdtempSync(join(tmpdir(), "live-"));
  const files = { directory: join(root, "data"), certificates: join(root, "certificates") };
  const node = await startNode(store, { dev: true, ...files, listenAddress: "127.0.0.1:0" });
  onTestFinished(async () => {
    vi.unstubAllGlobals();
    await node.close();
    rmSync(root, { recursive: true });
  });
  const t = initTRPC.context<{ user: string }>().create();
  const router = t.router({
    row: t.procedure
      .input(z.date())
      .subscription(({ ctx, input }) => node.live.row({ user: ctx.user, since: input })),
  });
  const handler = createLiveHandler({
    router,
    createContext: ({ headers }) => ({ user: headers.get("user") ?? "" }),
  });
  vi.stubGlobal("fetch", (address: string, init: RequestInit) =>
    handler(new Request(address, init)),
  );
  await node.commands.grant("ada");

  const live = createLiveClient<typeof router>({ url, headers: { user: "ada" } });
  const observer = new QueryObserver(new QueryClient(), live.row.queryOptions(new Date(2)));
  onTestFinished(observer.subscribe(() => undefined));
  await expect.poll(() => observer.getCurrentResult().status).toBe("success");
  const { data } = observer.getCurrentResult();
  expectTypeOf(data?.found).toEqualTypeOf<typeof row | undefined>();
  expectTypeOf(live.row.queryOptions).parameters.toEqualTypeOf<[Date]>();
  expect(data).toEqual({ found: row, since: new Date(2) });
  expect(spellOut(data?.found.times)).toEqual(spellOut(row.times));
  expect(Object.entries(data?.found.keys ?? {})).toEqual(Object.entries(row.keys));

  await node.commands.revoke("ada");
  await expect
    .poll(() => observer.getCurrentResult())
    .toMatchObject({ data: undefined, error: { code: "REVOKED" } });
});

it("sends each class of Temporal as an input", () => {
  expect(spellOut(decodeInput(encodeInput(row.times)))).toEqual(spellOut(row.times));
  expect(() => decodeInput('["Instant","yesterday"]')).toThrow("not a valid Temporal.Instant");
});
