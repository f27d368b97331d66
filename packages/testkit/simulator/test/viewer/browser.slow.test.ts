import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { explain, simulate } from "../../src/index.ts";
import type { SimulateOptions } from "../../src/simulate.ts";
import { chromium, visit } from "./chromium.ts";

if (chromium === undefined)
  process.stderr.write(
    "Skipping the trace viewer's browser tests: no Chromium or Chrome on the PATH.\n",
  );

/** A counter whose tenth result is wrong. */
const options: SimulateOptions<"add", number> = {
  seed: 1,
  nodes: 3,
  operations: 20,
  faults: [],
  changes: [],
  plan: { clients: 1, remoteClients: 0, lossPerMillion: 0 },
  stateMachine: () => {
    let count = 0;
    return {
      apply: () => Uint8Array.of(++count === 10 ? 99 : count),
      query: () => Uint8Array.of(count),
    };
  },
  workload: {
    next: () => "add",
    call: async (cluster) => (await cluster.propose(Uint8Array.of(1)))[0] ?? 0,
    model: {
      name: "counter",
      init: () => 0,
      step: (state: number, _, output) =>
        output === undefined || output === state + 1 ? state + 1 : null,
    },
  },
};

/** All tests share one page load, because the browser is slow to start. */
const reader = `
const one = (selector) => document.querySelector(selector);
const rows = () => [...document.querySelectorAll("#list li")].map((row) => row.textContent);
const click = (selector) => { one(selector).click(); return one(".now")?.textContent; };
const type = (words) => { one("#filter").value = words; one("#filter").dispatchEvent(new Event("input")); };
const seen = { opened: one(".now").textContent, before: one(".now").previousSibling.textContent, painted: painted.join("|") };
click("#all"); click("#list li"); type("call:ok");
Object.assign(seen, { firstMatch: rows()[0], forth: click("#forth"), violation: click("#culprit") });
type("member:start");
Object.assign(seen, { lastMatch: rows().at(-1), back: click("#back"), link: one("#why a:last-of-type").textContent, linked: click("#why a:last-of-type") });
seen.rebuilt = click("#rebuilt");
type("disk:flip");
const [first, second] = [...document.querySelectorAll("#groups label")].map((label) => [...label.childNodes].map((part) => {
  const range = document.createRange();
  range.selectNode(part);
  return range.getBoundingClientRect();
}));
return { ...seen, flips: rows().join(), gaps: String((second[0].left - first[1].right) / (second[1].left - second[0].right)) };
`;

describe("trace viewer in a browser", () => {
  beforeEach(({ skip }) => skip(chromium === undefined, "Chromium is not installed."));

  let seen: Record<string, string> = {};
  beforeAll(async () => {
    if (chromium === undefined) return;
    const { page } = await explain(options, await simulate(options), 0);
    seen = await visit(page, reader);
  }, 180_000);

  it("opens on the non-linearizable response named in the failure message", () => {
    const returned = /violation linearizability.*(returned \d+)/.exec(seen.opened ?? "")?.[1];
    expect(seen.before).toMatch(new RegExp(`${returned} on n\\d: "add" -> 99`));
    expect(seen.linked).toContain(`call:invoke ${seen.link} on`);
    expect(seen.rebuilt).toContain("node:restore");
    expect(seen.flips).toBe("");
  });

  it("labels calls and messages", () => {
    expect(seen.painted).toMatch(/"add" -> 99 on n\d/);
    expect(seen.painted).toMatch(/append \d+/);
  });

  it("steps to the nearest filter match in either direction", () => {
    expect(seen.forth).toContain("call:ok");
    expect(seen.back).toContain("member:start");
    expect([seen.forth, seen.back]).toEqual([seen.firstMatch, seen.lastMatch]);
  });

  it("shows the violation regardless of the filter", () => {
    expect(seen.violation).toBe(seen.opened);
  });

  it("places each checkbox closer to its own label than to the previous one", () => {
    expect(Number(seen.gaps)).toBeGreaterThan(2);
  });
});
