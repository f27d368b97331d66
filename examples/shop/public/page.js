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
  const headers = { "Content-Type": "application/json", ...(key && { "Idempotency-Key": key }) };
  for (let attempt = 1; ; attempt++) {
    const request = { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`/api/${path}`, request).catch(() => Response.error());
    const result = await response.json().catch(() => null);
    if (response.ok && result) return result;
    if (!key || attempt === 5 || (response.status >= 400 && response.status < 500)) {
      const message = messages[result?.code] ?? result?.message ?? "The shop did not respond.";
      throw Object.assign(new Error(message), { code: result?.code });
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
    await action(event.submitter && Object.fromEntries(new FormData(event.target)));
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
  const account = await call("GET", "account").catch((error) => error);
  const isLoggedIn = !(account instanceof Error);
  if (!isLoggedIn && account.code !== "UNAUTHENTICATED") return loadLater();
  byId("welcome").hidden = isLoggedIn;
  byId("shop").hidden = byId("log-out").hidden = !isLoggedIn;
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
byId("sign-up").onsubmit = handle((form) =>
  call("POST", "tenants", form).then(() => location.reload()),
);
byId("log-in").onsubmit = handle((form) =>
  call("POST", "session", form).then(() => location.reload()),
);
byId("log-out").onclick = handle(() => call("DELETE", "session").then(() => location.reload()));
byId("webhook").onsubmit = handle((form) => call("PUT", "webhook", form).then(load));
byId("filter").onchange = () => showOrders();
await load();
