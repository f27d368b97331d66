// biome-ignore-all lint/suspicious/noAssignInExpressions: tutorials write them.
// Handlers as tutorials write them. Each acts as it does on plain data, or is refused at every
// size with a remedy of one call.
import { describe, expect, it } from "vitest";
import { cloneState } from "../../src/machines/typed/state-helpers.ts";
import { ScriptedReplica } from "../support/typed-replica.ts";

// biome-ignore lint/suspicious/noExplicitAny: each handler uses other fields.
type State = any;
type Handler = (state: State) => unknown;

function createState(size: number) {
  const list = <Item>(create: (id: number) => Item) => [...Array(size).keys()].map(create);
  return {
    products: new Map(list((id) => [id, { id, price: 5, tags: ["new"] }])),
    cart: { lines: list((id) => ({ id, count: 1 })), coupon: null },
    orders: [],
    todos: list((id) => ({ id, isDone: id % 2 === 0, labels: ["home"] })),
    done: [],
    editor: { past: [], present: { title: "Draft", blocks: list((id) => `block ${id}`) } },
    inboxes: { ada: list((id) => ({ id, text: "Hi" })), bob: [] },
    users: new Map(list((id) => [id, { id, email: `${id}@example.com`, password: "secret" }])),
    byEmail: new Map(),
    online: new Set(list((id) => id)),
    followers: {},
    scores: list((id) => ({ id, points: id })),
    cache: new Map(list((id) => [id, { hits: 0 }])),
  };
}

const acceptedCommands: Record<string, Handler> = {
  "add to a cart"({ cart }) {
    const line = cart.lines.find(({ id }: State) => id === 1);
    if (line) line.count++;
    else cart.lines.push({ id: 1, count: 1 });
    return cart;
  },
  "remove from a cart"({ cart }) {
    cart.lines = cart.lines.filter(({ id }: State) => id !== 1);
  },
  "check out"(state) {
    state.orders.push({ lines: state.cart.lines, placedAt: new Date(0) });
    state.cart = { ...state.cart, lines: [] };
  },
  "toggle a todo, as a reducer"(state) {
    state.todos = state.todos.map((todo: State) =>
      todo.id === 1 ? { ...todo, isDone: !todo.isDone } : todo,
    );
  },
  "archive the finished todos"(state) {
    state.done.push(...state.todos.filter(({ isDone }: State) => isDone));
    state.todos = state.todos.filter(({ isDone }: State) => !isDone);
  },
  "reorder a list": ({ todos }) => void todos.splice(0, 0, ...todos.splice(2, 1)),
  "replace a document, and undo that"({ editor }) {
    editor.past.push(editor.present);
    editor.present = { title: "Final", blocks: [] };
    editor.present = editor.past.pop();
  },
  "keep the latest messages"({ inboxes }) {
    inboxes.ada = [{ id: -1, text: "New" }, ...inboxes.ada].slice(0, 3);
  },
  "forward a message": ({ inboxes }) => void inboxes.bob.push({ ...inboxes.ada[0], from: "ada" }),
  "index users by ID"({ users, byEmail }) {
    for (const user of users.values()) byEmail.set(user.email, user.id);
  },
  "update a leaderboard"({ scores }) {
    scores.push({ id: -1, points: 2.5 });
    scores.sort((a: State, b: State) => b.points - a.points);
    return scores.slice(0, 3);
  },
  "refresh an entry of an LRU cache"({ cache }) {
    const entry = cache.get(0);
    cache.delete(0);
    cache.set(0, entry);
    return ++entry.hits;
  },
  "put a product into a cart": ({ cart, products }) =>
    cart.lines.push({ ...products.get(1), count: 1 }),
  "keep a history of shallow copies": ({ editor }) => editor.past.push({ ...editor.present }),
  "replace a Set": (state) => (state.online = new Set([1, 2])),
};

/** Each has the handler that is refused, a part of the message, and the handler that follows it. */
const refusedCommands: Record<string, [Handler, string, Handler]> = {
  "send one message to two declared inboxes": [
    ({ inboxes }) => send(inboxes, (message) => message),
    "cloneState()",
    ({ inboxes }) => send(inboxes, cloneState),
  ],
  "index the users themselves": [
    ({ users, byEmail }) => users.forEach((user: State) => void byEmail.set(user.email, user)),
    "the object's ID",
    ({ users, byEmail }) => users.forEach((user: State) => void byEmail.set(user.email, user.id)),
  ],
  "mark a user as online": [
    ({ online }) => online.add(1),
    "a body in braces",
    ({ online }) => void online.add(1),
  ],
  "call a method of the prototype, as a hardened library does": [
    ({ online }) => void Set.prototype.add.call(online, -1),
    "Use its methods",
    ({ online }) => void online.add(-1),
  ],
  "follow a user who has no followers yet": [
    ({ followers }) => (followers.ada ??= new Set()).add("bob"),
    "cloneState()",
    ({ followers }) => cloneState((followers.ada ??= new Set()).add("bob")),
  ],
  "set a count in a new row": [
    ({ followers }) => (followers.ada ??= { counts: new Map() }).counts.set("bob", 1),
    "a body in braces",
    ({ followers }) => void (followers.ada ??= { counts: new Map() }).counts.set("bob", 1),
  ],
};

function send(inboxes: State, copy: (message: object) => object): void {
  const message = { id: -1, text: "Hello" };
  for (const name of ["ada", "bob"]) inboxes[name].push(copy(message));
}

const sloppy = (body: string) => new Function("state", "cloneState", body);
const hidePassword = (user: string): Handler => {
  const query = sloppy(`const user = ${user}; delete user.password; return user;`);
  return (state) => query(state, cloneState);
};
const byPoints = (a: State, b: State) => b.points - a.points;

const refusedQueries: Record<string, [Handler, Handler]> = {
  "hide a password": [
    hidePassword("state.users.get(1)"),
    hidePassword("cloneState(state.users.get(1))"),
  ],
  "sort a leaderboard": [
    ({ scores }) => scores.sort(byPoints).slice(0, 3),
    ({ scores }) => cloneState(scores).sort(byPoints).slice(0, 3),
  ],
};

describe.each([3, 300])("with %i rows", (size) => {
  async function expectPlain(call: "read" | "write", handler: Handler) {
    const model = createState(size);
    const replica = new ScriptedReplica(createState(size));
    expect(await replica[call](handler)).toStrictEqual(handler(model));
    expect(await replica.read((state) => state)).toStrictEqual(model);
  }

  async function expectRefusal(call: "read" | "write", handler: Handler, message: string) {
    const replica = new ScriptedReplica(createState(size));
    await expect(replica[call](handler)).rejects.toThrow(message);
    expect(await replica.read((state) => state)).toStrictEqual(createState(size));
  }

  it.each(Object.entries(acceptedCommands))("a command can %s", (_, command) =>
    expectPlain("write", command),
  );

  it.each(Object.entries(refusedCommands))(
    "a command needs one more call to %s",
    async (_, [command, message, remedy]) => {
      await expectRefusal("write", command, message);
      await expectPlain("write", remedy);
    },
  );

  it.each(Object.entries(refusedQueries))(
    "a query needs a copy to %s",
    async (_, [query, remedy]) => {
      await expectRefusal("read", query, "cloneState()");
      await expectPlain("read", remedy);
    },
  );
});
