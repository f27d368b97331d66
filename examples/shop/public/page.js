import { createLiveClient } from "@octopii/live/client";

const live = createLiveClient({ url: "/api/live" });
const byId = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const money = (cents) => (cents / 100).toLocaleString("en", { style: "currency", currency: "USD" });
const messages = {
  EMAIL_TAKEN: "That email already has an account.",
  WRONG_PASSWORD: "The email or the password is wrong.",
  RATE_LIMITED: "Too many requests. Try again later.",
  ORDER_CLOSED: "That order is already closed.",
};

/** Creates an element. A string becomes a text node, so no stored value is parsed as HTML. */
function h(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/** Calls the API. A request with a key takes effect once, so it is repeated after a failure. */
async function call(method, path, body, key) {
  const headers = { "Content-Type": "application/json" };
  if (key) headers["Idempotency-Key"] = key;
  for (let attempt = 1; ; attempt++) {
    const request = { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`/api/${path}`, request).catch(() => Response.error());
    const result = await response.json().catch(() => null);
    if (response.ok && result) return result;
    const isRefused = response.status >= 400 && response.status < 500;
    if (!key || attempt === 5 || isRefused) {
      const message = messages[result?.code] ?? result?.message ?? "The shop did not respond.";
      const error = new Error(message);
      error.code = result?.code;
      throw error;
    }
    await sleep(500 * attempt);
  }
}

/** Wraps an event handler: disables its button while it runs, and shows its error. */
const handle = (action) => async (event) => {
  event.preventDefault();
  const button = event.submitter ?? event.target;
  button.disabled = true;
  byId("error").textContent = "";
  try {
    const fields = event.submitter ? new FormData(event.target) : [];
    await action(Object.fromEntries(fields));
  } catch (error) {
    byId("error").textContent = error.message;
  }
  button.disabled = false;
};

function renderOrder(order) {
  const { number, customer, product, quantity, totalCents, status, webhook } = order;
  const link = (text, onclick) => h("button", { className: "plain", onclick }, text);
  const badge = (text) => (text ? h("span", { className: `badge ${text}` }, text) : "");
  const set = (status) =>
    handle(() => call("PATCH", `orders/${number}`, { status }, crypto.randomUUID()));
  const cells = [
    [number],
    [link(customer, () => showCustomer(customer))],
    [`${quantity} × ${product}`],
    [money(totalCents)],
    [badge(status)],
    [badge(webhook)],
    status === "placed" ? [link("Ship", set("shipped")), link("Cancel", set("cancelled"))] : [],
  ];
  return h("tr", {}, ...cells.map((children) => h("td", {}, ...children)));
}

function showCustomer(customer) {
  const value = String(new URLSearchParams({ customer }));
  Object.assign(byId("by-customer"), { value, text: customer, hidden: false, selected: true });
  showOrders();
}

let unsubscribe;

/** Shows one page live. `cursors` has the cursor of each page so far, except the first. */
function showOrders(cursors = []) {
  const query = new URLSearchParams(byId("filter").value);
  if (cursors.length > 0) query.set("cursor", cursors.at(-1));
  unsubscribe?.();
  unsubscribe = live.orders.subscribe(Object.fromEntries(query), ({ result, error }) => {
    byId("live").textContent = error ? "reconnecting" : "live";
    // The client retries by itself, unless the session has ended.
    if (error?.isFinal) loadLater();
    if (error) return;
    const { orders, cursor } = result;
    byId("orders").replaceChildren(...orders.map(renderOrder));
    byId("newer").disabled = cursors.length === 0;
    byId("newer").onclick = () => showOrders(cursors.slice(0, -1));
    byId("older").disabled = !cursor;
    byId("older").onclick = () => showOrders([...cursors, cursor]);
  });
}

const loadLater = () => void setTimeout(() => void load(), 1_000);

async function load() {
  unsubscribe?.();
  let account;
  try {
    account = await call("GET", "account");
  } catch (error) {
    if (error.code !== "UNAUTHENTICATED") return loadLater();
  }
  const isLoggedIn = account !== undefined;
  byId("welcome").hidden = isLoggedIn;
  byId("shop").hidden = !isLoggedIn;
  byId("log-out").hidden = !isLoggedIn;
  byId("title").textContent = isLoggedIn ? account.name : "Shop";
  if (!isLoggedIn) return;
  byId("webhook").url.value = account.webhook?.url ?? "";
  byId("secret").textContent = account.webhook ? `Signing secret: ${account.webhook.secret}` : "";
  const renderReport = ({ day, orders, totalCents }) =>
    h("li", {}, `${day}: ${orders} orders, ${money(totalCents)}`);
  byId("reports").replaceChildren(...account.reports.map(renderReport));
  showOrders();
}

// The key stays until the order is placed or edited, so a second click places no second order.
let orderKey;
byId("order").oninput = () => {
  orderKey = undefined;
};
byId("order").onsubmit = handle(async (fields) => {
  orderKey ??= crypto.randomUUID();
  await call("POST", "orders", { ...fields, quantity: Number(fields.quantity) }, orderKey);
  orderKey = undefined;
});
byId("sign-up").onsubmit = handle(async (fields) => {
  await call("POST", "tenants", fields);
  location.reload();
});
byId("log-in").onsubmit = handle(async (fields) => {
  await call("POST", "session", fields);
  location.reload();
});
byId("log-out").onclick = handle(async () => {
  await call("DELETE", "session");
  location.reload();
});
byId("webhook").onsubmit = handle(async (fields) => {
  await call("PUT", "webhook", fields);
  await load();
});
byId("filter").onchange = () => showOrders();
await load();
