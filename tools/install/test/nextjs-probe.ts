import { join } from "node:path";
import { writeFiles } from "../../shared/files.ts";
import { editFile } from "./template-project.ts";

/** An expression that both the server and the browser evaluate. */
export const sampleSource = `({
  date: new Date(1e12),
  map: new Map([[1, new Set([2n ** 70n])]]),
  bytes: new Uint8Array([0, 255]),
  floats: new Float64Array([0.5]),
  numbers: [NaN, -Infinity, 1.5],
  absent: [undefined, null],
  text: "line\\n\\ndata: </script> \\u{1F419}",
})`;

const files = {
  "lib/probe.ts": `
import { defineModule, table } from "@octopii/store";

export const edition = "first";
const sample = ${sampleSource};

export const probe = defineModule({
  tables: { counters: table<number>(), samples: table<typeof sample>() },
  commands: {
    increment({ db }) {
      const count = (db.counters.get("count") ?? 0) + 1;
      db.counters.set("count", count);
      db.samples.set("sample", sample);
      return { count, handlerEdition: edition };
    },
  },
  queries: {
    count: ({ db }, slot: string) => ({ slot, count: db.counters.get("count") ?? 0, edition }),
    sample: ({ db }) => db.samples.get("sample"),
  },
});`,

  "app/api/increment/route.ts": `
import { edition } from "../../../lib/probe";
import { store } from "../../../lib/store";

export async function POST() {
  return Response.json({ ...(await store.commands.increment()), routeEdition: edition });
}`,

  "app/api/after/route.ts": `
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { after } from "next/server";
import { store } from "../../../lib/store";

export async function POST() {
  const signalled = once(process, "SIGTERM");
  after(async () => {
    await signalled;
    await sleep(500);
    await store.commands.increment();
  });
  return Response.json(await store.commands.increment());
}`,

  // Only the call of the store keeps Next.js from rendering this page during the build.
  "app/probe/page.tsx": `
import { store } from "../../lib/store";
import { Probe } from "./probe";

export default async function Page() {
  const { count } = await store.queries.count("page");
  return <><h2>{count}</h2><Probe /></>;
}`,

  "app/probe/probe.tsx": `
"use client";
import { useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { live } from "../../lib/clients";

const shown: number[][] = Array.from({ length: 50 }, () => []);

function Counter({ tab, index }: { tab: string; index: number }) {
  const { data, failureReason } = useQuery(live.count.queryOptions(tab + index));
  useEffect(() => void (data && shown[index]?.push(data.count)), [data, index]);
  return <li>{failureReason ? "offline" : data && data.edition + " " + data.count}</li>;
}

export function Probe() {
  const [tab] = useState(() => String(Math.random()));
  const { data: sample } = useQuery(live.sample.queryOptions());
  useEffect(() => void Object.assign(window, { shown, sample }), [sample]);
  // @ts-expect-error The build fails unless the type is inferred from the store.
  const wrong: string | undefined = sample?.date;
  return <>
    <time>{sample?.date.getUTCFullYear()}</time>
    <ul>{shown.map((_, index) => <Counter key={index} tab={tab} index={index} />)}</ul>
  </>;
}`,
};

export function addProbe(project: string): void {
  writeFiles(project, Object.entries(files));
  const append = (path: string, anchor: string, text: string) =>
    editFile(join(project, path), anchor, anchor + text);
  append("lib/notebook.ts", '"@octopii/store";', 'import { probe } from "./probe";');
  append("lib/notebook.ts", 'name: "notebook",', "include: [probe],");
  append(
    "lib/routers.ts",
    "liveRouter = t.router({",
    `count: t.procedure.input(z.string()).subscription(({ input }) => store.live.count(input)),
    sample: t.procedure.subscription(() => store.live.sample()),`,
  );
  // The probe's page is public.
  append("app/api/live/route.ts", "store.queries.user(session)", '.catch(() => "guest")');
  // A stream that ended by itself would hide a missed revocation or a delayed shutdown.
  append("app/api/live/route.ts", "router: liveRouter,", "maxDurationMs: 3_600_000,");
}
