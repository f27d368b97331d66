// Thirty small applications, written without regard to this library's rules.
import { expect, it } from "vitest";
import { defineStateMachine } from "../../src/machines/typed/define-state-machine.ts";

// biome-ignore lint/suspicious/noExplicitAny: each application has other fields.
type Data = any;
type Handlers = Record<string, (state: Data, input: Data) => unknown>;

interface Application {
  readonly create: () => object;
  readonly commands?: Handlers;
  readonly queries?: Handlers;
  readonly calls: readonly [name: string, input?: unknown][];
  /** A part of the error. It must come at the first call, where any unit test meets it. */
  readonly refusal?: string;
}

const product = (id: number, price: number) => ({
  id,
  name: `p${id}`,
  price,
  tags: ["new"],
  stock: 5,
});
const defaultSettings = { theme: "light", notifications: { email: true } };
const emptyCart = { items: [], total: 0 };
const user = (id: string) => ({
  id,
  name: id,
  address: { street: "1 Main", city: "X" },
  roles: ["member"],
});
const shop = () => ({
  products: new Map([
    [1, product(1, 30)],
    [2, product(2, 10)],
  ]),
  users: new Map([
    ["a", user("a")],
    ["b", user("b")],
  ]),
  carts: new Map(),
  orders: [],
});
const todos = () => ({
  todos: [
    { id: 1, text: "b", done: false },
    { id: 2, text: "a", done: true },
  ],
});

const applications: Record<string, Application> = {
  "todo added": {
    create: todos,
    commands: {
      add(s, t) {
        s.todos.push({ id: 3, text: t, done: false });
      },
    },
    calls: [["add", "c"]],
  },
  "todo toggled": {
    create: todos,
    commands: {
      toggle(s, id) {
        const t = s.todos.find((t: Data) => t.id === id);
        t.done = !t.done;
      },
    },
    calls: [["toggle", 1]],
  },
  "todos cleared": {
    create: todos,
    commands: {
      clear(s) {
        s.todos = s.todos.filter((t: Data) => !t.done);
      },
    },
    calls: [["clear"]],
  },
  "todos mapped": {
    create: todos,
    commands: {
      edit(s, { id, text }) {
        s.todos = s.todos.map((t: Data) => (t.id === id ? { ...t, text } : t));
      },
    },
    calls: [["edit", { id: 1, text: "z" }]],
  },
  "list reordered": {
    create: todos,
    commands: {
      move(s, [from, to]) {
        const [t] = s.todos.splice(from, 1);
        s.todos.splice(to, 0, t);
      },
    },
    calls: [["move", [0, 1]]],
  },
  "undo history": {
    create: () => ({ past: [], present: todos(), future: [] }),
    commands: {
      add(s, text) {
        s.past.push(s.present);
        s.present = { todos: [...s.present.todos, { id: 9, text, done: false }] };
        s.future = [];
      },
      undo(s) {
        s.future.unshift(s.present);
        s.present = s.past.pop();
      },
    },
    calls: [["add", "x"], ["add", "y"], ["undo"]],
  },
  "selected item": {
    create: () => ({ ...todos(), selected: null }),
    commands: {
      select(s, id) {
        s.selected = s.todos.find((t: Data) => t.id === id) ?? null;
      },
    },
    calls: [["select", 1]],
    refusal: "is the same object",
  },
  "normalized entities": {
    create: () => ({ ids: [], entities: {} }),
    commands: {
      add(s, post) {
        s.entities[post.id] = post;
        s.ids.push(post.id);
      },
      patch(s, { id, changes }) {
        Object.assign(s.entities[id], changes);
      },
    },
    calls: [
      ["add", { id: "p", title: "t", tags: [] }],
      ["patch", { id: "p", changes: { title: "u" } }],
    ],
  },
  "cart with a spread product": {
    create: shop,
    commands: {
      add(s, { u, id }) {
        const cart = s.carts.get(u) ?? [];
        const line = cart.find((l: Data) => l.id === id);
        if (line) line.quantity++;
        else cart.push({ ...s.products.get(id), quantity: 1 });
        s.carts.set(u, cart);
      },
    },
    calls: [
      ["add", { u: "a", id: 1 }],
      ["add", { u: "a", id: 1 }],
    ],
  },
  "cart with IDs": {
    create: shop,
    commands: {
      add(s, { u, id }) {
        if (!s.carts.has(u)) s.carts.set(u, {});
        const c = s.carts.get(u);
        c[id] = (c[id] ?? 0) + 1;
        s.products.get(id).stock--;
      },
    },
    calls: [
      ["add", { u: "a", id: 1 }],
      ["add", { u: "a", id: 1 }],
    ],
  },
  "order with the user's address": {
    create: shop,
    commands: {
      order(s, u) {
        s.orders.push({ id: s.orders.length, user: u, shipTo: s.users.get(u).address });
      },
      move(s, u) {
        s.users.get(u).address = { street: "2 Oak", city: "Y" };
      },
    },
    calls: [
      ["order", "a"],
      ["move", "a"],
    ],
  },
  "billing defaults to shipping": {
    create: shop,
    commands: {
      order(s, { shipping, billing }) {
        s.orders.push({ shipping, billing: billing ?? shipping });
      },
    },
    calls: [
      ["order", { shipping: { city: "A" }, billing: { city: "B" } }],
      ["order", { shipping: { city: "A" } }],
    ],
  },
  "checkout moves the cart": {
    create: () => ({ cart: { items: [{ id: 1, q: 2 }], total: 60 }, orders: [] }),
    commands: {
      checkout(s) {
        const order = { id: 1, items: s.cart.items, total: s.cart.total };
        s.orders.push(order);
        s.cart = { items: [], total: 0 };
        return order;
      },
    },
    calls: [["checkout"]],
  },
  "cart reset to a constant": {
    create: () => ({ carts: {} }),
    commands: {
      reset(s, u) {
        s.carts[u] = { ...emptyCart };
      },
      add(s, u) {
        s.carts[u].items = [...s.carts[u].items, 1];
      },
    },
    calls: [
      ["reset", "a"],
      ["add", "a"],
      ["reset", "b"],
    ],
  },
  "default settings": {
    create: () => ({ users: new Map() }),
    commands: {
      signUp(s, id) {
        s.users.set(id, { id, settings: { ...defaultSettings } });
      },
      invite(s, ids) {
        for (const id of ids) s.users.set(id, { id, settings: { ...defaultSettings } });
      },
    },
    calls: [
      ["signUp", "a"],
      ["invite", ["b"]],
      ["invite", ["c", "d"]],
    ],
  },
  "message to inboxes": {
    create: () => ({ inboxes: new Map() }),
    commands: {
      send(s, { to, text }) {
        const m = { text, read: false };
        for (const u of to) s.inboxes.set(u, [...(s.inboxes.get(u) ?? []), m]);
      },
    },
    calls: [
      ["send", { to: ["a"], text: "hi" }],
      ["send", { to: ["a", "b"], text: "all" }],
    ],
  },
  "chat with the last messages": {
    create: () => ({ messages: [] }),
    commands: {
      post(s, m) {
        s.messages.push({ ...m, at: 5 });
        if (s.messages.length > 2) s.messages.shift();
        return s.messages.length;
      },
    },
    calls: [
      ["post", { t: 1 }],
      ["post", { t: 2 }],
      ["post", { t: 3 }],
    ],
  },
  "room's last message": {
    create: () => ({ rooms: { r: { messages: [], last: null } } }),
    commands: {
      post(s, text) {
        const m = { text, by: "a" };
        s.rooms.r.messages.push(m);
        s.rooms.r.last = m;
      },
    },
    calls: [["post", "hi"]],
    refusal: "is the same object",
  },
  "index of IDs by email": {
    create: () => ({ users: new Map(), byEmail: new Map() }),
    commands: {
      add(s, u) {
        s.users.set(u.id, u);
        s.byEmail.set(u.email, u.id);
        return u;
      },
    },
    queries: { find: (s, e) => s.users.get(s.byEmail.get(e)) },
    calls: [
      ["add", { id: 1, email: "e" }],
      ["find", "e"],
    ],
  },
  "audit trail of a change": {
    create: () => ({ ...shop(), audit: [] }),
    commands: {
      rename(s, { id, name }) {
        const before = s.users.get(id);
        const after = { ...before, name };
        s.users.set(id, after);
        s.audit.push({ before, after });
      },
    },
    calls: [["rename", { id: "a", name: "Ada" }]],
  },
  "duplicate a document": {
    create: () => ({ docs: new Map([[1, { title: "t", blocks: [{ text: "x" }] }]]) }),
    commands: {
      duplicate(s, id) {
        const d = structuredClone(s.docs.get(id));
        d.title += " copy";
        s.docs.set(2, d);
      },
    },
    calls: [["duplicate", 1]],
    refusal: "cloneState()",
  },
  "like with a Set": {
    create: () => ({ likes: new Set() }),
    commands: { like: (s, u) => s.likes.add(u).size, unlike: (s, u) => s.likes.delete(u) },
    calls: [
      ["like", "a"],
      ["unlike", "a"],
    ],
  },
  "put as one expression": {
    create: () => ({ kv: new Map() }),
    commands: { put: (s, { k, v }) => s.kv.set(k, v) },
    calls: [["put", { k: "a", v: 1 }]],
    refusal: "a body in braces",
  },
  "token bucket": {
    create: () => ({ buckets: new Map() }),
    commands: {
      take(s, { k, now }) {
        const b = s.buckets.get(k) ?? { tokens: 2, at: now };
        b.tokens = Math.min(2, b.tokens + (now - b.at));
        b.at = now;
        const ok = b.tokens >= 1;
        if (ok) b.tokens--;
        s.buckets.set(k, b);
        return ok;
      },
    },
    calls: [
      ["take", { k: "a", now: 0 }],
      ["take", { k: "a", now: 0 }],
      ["take", { k: "a", now: 0 }],
    ],
  },
  "game board": {
    create: () => ({ board: null }),
    commands: {
      start(s) {
        s.board = Array.from({ length: 3 }, () => Array(3).fill(null));
      },
      play(s, [x, y]) {
        s.board[x][y] = "X";
        return s.board;
      },
    },
    calls: [["start"], ["play", [1, 1]]],
  },
  "leaderboard sorted in a query": {
    create: () => ({
      scores: [
        { n: "a", s: 1 },
        { n: "b", s: 3 },
      ],
    }),
    queries: { top: (s) => s.scores.sort((a: Data, b: Data) => b.s - a.s).slice(0, 10) },
    calls: [["top"]],
    refusal: "is read-only",
  },
  "filtered and sorted in a query": {
    create: shop,
    queries: {
      cheap: (s) =>
        [...s.products.values()]
          .filter((p: Data) => p.price < 50)
          .sort((a: Data, b: Data) => a.price - b.price),
    },
    calls: [["cheap"]],
  },
  "row without its secret": {
    create: shop,
    queries: {
      get(s, id) {
        const { roles, ...rest } = s.users.get(id);
        return rest;
      },
      row: (s, id) => s.users.get(id),
    },
    calls: [
      ["get", "a"],
      ["row", "a"],
    ],
  },
  "join in a query": {
    create: () => ({
      ...shop(),
      orders: [
        { id: 1, user: "a" },
        { id: 2, user: "a" },
      ],
    }),
    queries: { list: (s) => s.orders.map((o: Data) => ({ ...o, user: s.users.get(o.user) })) },
    calls: [["list"]],
  },
  "grouped in a query": {
    create: shop,
    queries: {
      byTag: (s) => Object.fromEntries(Map.groupBy(s.products.values(), (p: Data) => p.tags[0])),
      total: (s) => [...s.products.values()].reduce((n, p) => n + p.price * p.stock, 0),
    },
    calls: [["byTag"], ["total"]],
  },
};

function createClient({ create, commands = {}, queries }: Application): Data {
  const dump = (state: object): object => state;
  return defineStateMachine({
    name: "small",
    state: create(),
    commands,
    queries: { ...queries, dump },
  }).testClient();
}

const all = Object.entries(applications);

it.each(all.filter(([, { refusal }]) => refusal === undefined))(
  "%s: acts as plain JavaScript does",
  async (_, application) => {
    const client = createClient(application);
    const handlers = { ...application.commands, ...application.queries };
    const model = application.create();
    for (const [name, input] of application.calls) {
      const result = await client[name](input);
      expect(result).toEqual(handlers[name]?.(model, structuredClone(input)));
      expect(await client.dump()).toStrictEqual(model);
    }
  },
);

it.each(all.filter(([, { refusal }]) => refusal !== undefined))(
  "%s: is refused at its first call",
  async (_, application) => {
    const client = createClient(application);
    const [name = "", input] = application.calls[0] ?? [];
    await expect(client[name](input)).rejects.toThrow(application.refusal);
    expect(await client.dump()).toStrictEqual(application.create());
  },
);

it("changes only one copy of an object in a later command", async () => {
  const client = createClient({
    create: shop,
    commands: {
      order: (s) => void s.orders.push({ shipTo: s.users.get("a").address }),
      move(s) {
        s.users.get("a").address.street = "2 Oak";
      },
    },
    calls: [],
  });
  await client.order();
  await client.move();
  const { users, orders } = await client.dump();
  expect([users.get("a").address.street, orders[0].shipTo.street]).toEqual(["2 Oak", "1 Main"]);
});
