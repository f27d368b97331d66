// A node of the shop in its own process. It calls the store without pause, using every feature of
// its release, and checks each result.
import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { createHttpHandler } from "../../../packages/extensions/http/src/index.ts";
import { memoryEngine, startNode } from "../../../packages/extensions/store/src/index.ts";
import { type ShopName, shops } from "../../../packages/extensions/store/test/schema/shop.ts";

export interface ShopReport {
  readonly isReady: boolean;
  readonly hash: string;
  /** The number of acknowledged orders. */
  readonly placed: number;
  /** The code and outcome of each error, and each wrong result. */
  readonly problems: string[];
}

const { shop, ...options } = JSON.parse(process.argv[2] as string) as { shop: ShopName };
const engine = memoryEngine();
const node = await startNode(shops[shop] as typeof shops.notes, { ...options, engine });
const http = createHttpHandler(node);
const problems = new Set<string>();
let placed = 0;
let isStopping = false;

function check(actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected)) problems.add(`wrong result ${JSON.stringify(actual)}`);
}

async function order(id: string): Promise<void> {
  const sent = { amount: 1, ...(shop !== "base" && { currency: "EUR" }) };
  const expected = { currency: "USD", ...sent, amount: shop === "cents" ? 100 : 1 };
  const result = await node.commands.place({ id, ...sent });
  placed++;
  check({ currency: "USD", ...result }, expected);
  const { isNew, ...row } = await node.queries.get(id);
  check({ currency: "USD", ...row }, expected);
  if (shop !== "notes") return;
  await node.commands.note(id);
  check([isNew, await node.queries.note(id)], [true, id]);
}

async function work(worker: number): Promise<void> {
  for (let count = 0; !isStopping; count++) {
    await order(`${process.pid}/${worker}/${count}`).catch(({ code, outcome }) =>
      problems.add(`${code} ${outcome}`),
    );
    await sleep(50);
  }
}

const load = Promise.all([1, 2].map(work));
async function respond(message: unknown): Promise<void> {
  if (message === "stop") {
    isStopping = true;
    await load;
  }
  const { ok: isReady } = await http.fetch(new Request("http://localhost/readyz"));
  const hash = createHash("sha256");
  for (const [key, value] of engine.range("", "\xff", false)) hash.update(key).update(value);
  process.send?.({ isReady, hash: hash.digest("hex"), placed, problems: [...problems] });
}
process.on("message", (message) => void respond(message));
process.on("disconnect", () => void node.close().then(() => process.exit()));
process.send?.("started");
