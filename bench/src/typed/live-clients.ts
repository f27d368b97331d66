/** Follows users of {@link shopMachine}. Arguments: the options of `connect()`, and a port. */
import { type Client, connect } from "@octopii/core";
import { serveProbes } from "../cluster/serve-probes.ts";
import { shopMachine } from "./shop.ts";

const [options = "", port] = process.argv.slice(2);
const clientCount = 10;
let clients: Client[] = [];
/** When the latest update of each user arrived, by the wall clock. */
let arrivals: Record<number, number> = {};

async function recordArrivals(id: number, results: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of results) arrivals[id] = Date.now();
}

const probes = {
  /** Replaces the live queries with one for each of `count` users, and awaits the first results. */
  async follow(count: number) {
    await Promise.all(clients.map((client) => client.close()));
    arrivals = {};
    const connecting = Array.from({ length: clientCount }, () => connect(JSON.parse(options)));
    clients = await Promise.all(connecting);
    const opening = Array.from({ length: count }, async (_, id) => {
      const results = shopMachine.live(clients[id % clientCount] as Client, "getVisits", id);
      await results.next();
      // A live query that fails ends this process, and with it the benchmark.
      void recordArrivals(id, results);
    });
    await Promise.all(opening);
  },
  getArrivals: () => arrivals,
};
export type LiveProbes = typeof probes;

serveProbes(Number(port), probes);
