import { defineStateMachine } from "@octopii/core";

interface Order {
  id: number;
  expiresAt: number;
  customer: { name: string };
  lines: readonly { sku: number; count: number }[];
}

type Shop = {
  users: Map<string, { name: string; visits: number; isActive: boolean }>;
  orders: Map<number, Order>;
  archive: Order[];
  dated: { id: number; at: Date }[];
};

type ReadonlyShop = {
  users: ReadonlyMap<string, { visits: number }>;
  orders: ReadonlyMap<number, Order>;
  archive: readonly Order[];
  dated: readonly { at: Date }[];
};

type Range = { from: number; to: number };

export const createShop = (): Shop => ({
  users: new Map(),
  orders: new Map(),
  archive: [],
  dated: [],
});

const createOrder = (id: number): Order => ({
  id,
  expiresAt: id + 1,
  customer: { name: `Customer ${id}` },
  lines: [1, 2, 3].map((count) => ({ sku: id + count, count })),
});

function countFirstLines(orders: Iterable<Order>): number {
  let count = 0;
  for (const { lines } of orders) count += lines[0]?.count ?? 0;
  return count;
}

const countDates = ({ dated }: ReadonlyShop) => dated.filter(({ at }) => at.getTime() < 0).length;

export const commands = {
  addUsers({ users }: Shop, { from, to }: Range) {
    for (let id = from; id < to; id++)
      users.set(`user-${id}`, { name: `User ${id}`, visits: 0, isActive: true });
  },
  visit({ users }: Shop, id: number) {
    const user = users.get(`user-${id}`);
    if (user === undefined) throw new Error(`User ${id} is missing.`);
    user.visits++;
  },
  addOrders({ orders, archive }: Shop, { from, to }: Range) {
    for (let id = from; id < to; id++) orders.set(id, createOrder(id));
    for (let id = from; id < to; id++) archive.push(createOrder(id));
  },
  addEvents({ dated }: Shop, { from, to }: Range) {
    for (let id = from; id < to; id++) dated.push({ id, at: new Date() });
  },
  sweepDates: countDates,
  /** It does not call `countFirstLines`, which V8 would then also optimize for views. */
  sweepNested({ orders }: Shop) {
    let count = 0;
    for (const { lines } of orders.values()) count += lines[0]?.count ?? 0;
    return count;
  },
  /** No order has expired, so each sweep reads the same rows. */
  sweep({ orders }: Shop) {
    for (const [id, order] of orders) if (order.expiresAt <= 0) orders.delete(id);
    return orders.size;
  },
};

export const queries = {
  countUsers: ({ users }: ReadonlyShop) => users.size,
  getVisits: ({ users }: ReadonlyShop, id: number) => users.get(`user-${id}`)?.visits,
  countDates,
  sumField({ orders }: ReadonlyShop) {
    let sum = 0;
    for (const { expiresAt } of orders.values()) sum += expiresAt % 10;
    return sum;
  },
  iterateMap: ({ orders }: ReadonlyShop) => countFirstLines(orders.values()),
  iterateArray: ({ archive }: ReadonlyShop) => countFirstLines(archive),
  findLast({ archive }: ReadonlyShop) {
    const lastId = archive.length - 1;
    return archive.find(({ id }) => id === lastId)?.expiresAt ?? 0;
  },
  filter: ({ archive }: ReadonlyShop) => archive.filter(({ id }) => id % 100 === 0).length,
};

export const shopMachine = defineStateMachine({
  name: "shop",
  state: createShop(),
  commands,
  queries,
});

export type Scan =
  | "sweep"
  | "sweepDates"
  | "sweepNested"
  | Exclude<keyof typeof queries, "countUsers" | "getVisits">;

/** Repeats `scan` for `durationMs`. Returns its mean time, and its last result. */
export async function timeScan(
  scan: () => number | Promise<number>,
  durationMs: number,
): Promise<{ ms: number; result: number }> {
  const startedAt = performance.now();
  for (let count = 1; ; count++) {
    const result = await scan();
    const elapsedMs = performance.now() - startedAt;
    if (elapsedMs >= durationMs) return { ms: elapsedMs / count, result };
  }
}
