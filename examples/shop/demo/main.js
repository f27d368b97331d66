// Shows the panel, gives a new visitor a stocked shop, and then runs the shop's own script.
import { watchCluster } from "./panel.js";

const firstOrders = [
  { customer: "Grace", product: "coffee", quantity: 2 },
  { customer: "Leslie", product: "cocoa", quantity: 1 },
  { customer: "Barbara", product: "tea", quantity: 4 },
];

/** Repeats `action` until it succeeds, because the visitor can stop the nodes at any time. */
async function retry(action) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await action(attempt);
    } catch (error) {
      console.warn(error);
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
  }
}

async function post(path, body, extraHeaders) {
  const headers = { "Content-Type": "application/json", ...extraHeaders };
  const response = await fetch(path, { method: "POST", headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${path} returned ${response.status}.`);
}

async function hasSession() {
  const response = await fetch("/api/account");
  if (response.status === 401) return false;
  if (!response.ok) throw new Error(`/api/account returned ${response.status}.`);
  return true;
}

/** Uses the ordinary API with random credentials, so the shop needs no built-in account. */
function signUp() {
  const email = `${crypto.randomUUID()}@example.com`;
  return post("/api/tenants", { name: "Tea & Sympathy", email, password: crypto.randomUUID() });
}

async function openStockedShop() {
  if (await retry(hasSession)) return;
  await retry(signUp);
  for (const order of firstOrders) {
    const headers = { "Idempotency-Key": crypto.randomUUID() };
    await retry(() => post("/api/orders", order, headers));
  }
}

void watchCluster();
document.getElementById("title").textContent = "Opening the shop…";
document.getElementById("order").customer.value = "Ada";

// Logging out reloads the page, which should then show the forms instead of another stocked shop.
document.getElementById("log-out").addEventListener("click", () => {
  sessionStorage.setItem("loggedOut", "true");
});
if (sessionStorage.getItem("loggedOut") === null) await openStockedShop();
sessionStorage.removeItem("loggedOut");

// A browser remembers a failed import, so each attempt needs its own URL.
await retry((attempt) => import(`/page.js?attempt=${attempt}`));
