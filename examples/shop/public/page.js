import { byId, isBusy, isRepeat, run, say } from "./controls.js";
import { follow } from "./follow.js";
import { forgetPhoto, listWaitingPhotos, loadPhoto, savePhoto } from "./waiting-photos.js";

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const money = (cents) => (cents / 100).toLocaleString("en", { style: "currency", currency: "USD" });
const rejections = { SOLD_OUT: "Not enough is left in stock." };

/**
 * Sends a request until a node accepts or refuses it. Repeating is safe, because each order and
 * each upload has a key.
 */
async function send(control, path, { key, timeoutMs, suffix = "", ...request }) {
  const headers = { "Idempotency-Key": key };
  for (let retries = 0; ; retries++) {
    // The timeout grows, so that a cluster that is only slow gets to respond.
    const signal = AbortSignal.timeout(timeoutMs + 500 * retries);
    const response = await fetch(path, { ...request, headers, signal }).catch(Response.error);
    const result = await response.json().catch(() => null);
    if (response.ok && result) return result;
    const isRefused = response.status >= 400 && response.status < 500;
    if (isRefused) throw new Error(rejections[result?.code] ?? result?.message ?? "Refused.");
    say(control, `Not confirmed yet. Retrying…${suffix}`);
    await sleep(500);
  }
}

/** The timeout is short, because a waiting order takes one of the browser's six connections. */
const placeOrder = (control, body, key, suffix) =>
  send(control, "/api/orders", { method: "POST", body, key, suffix, timeoutMs: 2_000 });

async function uploadPhoto(button, product, file) {
  // The server enforces this limit too. Checking here saves sending a file that it would refuse.
  if (file.size > 10_000_000) throw new Error("The file is too large. The limit is 10 MB.");
  // The server checks only the first bytes, so only the browser can notice a damaged image.
  const image = await createImageBitmap(file).catch(() => null);
  if (image === null) throw new Error("The file is not a PNG, JPEG or WebP image.");
  image.close();
  // Read the file now. If it changed on disk, every retry would fail.
  const photo = { bytes: await file.arrayBuffer(), key: crypto.randomUUID() };
  await savePhoto(product, photo);
  await sendPhoto(button, product, photo);
}

async function sendPhoto(button, product, { bytes, key }) {
  say(button, `Copying ${Math.max(0.1, bytes.byteLength / 1e6).toFixed(1)} MB to a second node…`);
  const request = { method: "PUT", body: bytes, key, timeoutMs: 60_000 };
  try {
    await send(button, `/api/photos/${product}`, request);
  } finally {
    await forgetPhoto(product, key);
  }
  say(button, "The photo is on at least two nodes.");
}

function addProduct(name) {
  byId("order").product.add(new Option(name));
  const card = byId("product").content.firstElementChild.cloneNode(true);
  card.id = `product-${name}`;
  const button = card.querySelector("button");
  const input = card.querySelector("input");
  button.setAttribute("aria-label", `Upload photo of ${name}`);
  button.onclick = (event) => {
    if (!isBusy(button) && event.detail < 2) input.click();
  };
  input.onchange = async () => {
    const [file] = input.files;
    if (file) await run(button, () => uploadPhoto(button, name, file));
    input.value = "";
  };
  // Loading fails if the node that serves the picture is stopped. Another node then serves it.
  const image = card.querySelector("img");
  image.onerror = () =>
    setTimeout(() => image.setAttribute("src", image.getAttribute("src")), 1_000);
  byId("products").append(card);
  if (listWaitingPhotos().includes(name))
    void run(button, async () => sendPhoto(button, name, await loadPhoto(name)));
  return card;
}

function showProduct(name, { cents, stock, photo }) {
  const card = byId(`product-${name}`) ?? addProduct(name);
  card.querySelector("h2").textContent = `${name} ${money(cents)}`;
  card.querySelector(".stock").textContent = `${stock.toLocaleString("en")} left`;
  const image = card.querySelector("img");
  const source = photo ? `/api/photos/${name}?${photo.file}` : `/products/${name}.svg`;
  if (image.getAttribute("src") !== source) image.setAttribute("src", source);
}

function showOrder({ number, customer, product, quantity, shippedBy }, products) {
  const badge = document.createElement("span");
  badge.className = shippedBy ? "badge shipped" : "badge placed";
  badge.textContent = shippedBy ? `shipped by node ${shippedBy}` : "placed";
  const total = money(quantity * products[product].cents);
  const row = byId("orders").insertRow();
  // `append` turns a string into a text node, so no customer's name is parsed as HTML.
  for (const content of [number, customer, `${quantity} × ${product}`, total, badge])
    row.insertCell().append(content);
}

function showPage({ page, isLive }) {
  byId("live").textContent = isLive ? "live" : "connecting";
  if (page === undefined) return;
  const { products, orders, orderCount } = page;
  for (const placeholder of document.querySelectorAll(".unknown")) placeholder.remove();
  for (const [name, product] of Object.entries(products)) showProduct(name, product);
  const shown = orders.length < orderCount ? `, newest ${orders.length} shown` : "";
  byId("count").textContent = `${orderCount.toLocaleString("en")} in total${shown}`;
  byId("orders").replaceChildren();
  for (const order of orders) showOrder(order, products);
}

async function keepOrdering() {
  const checkbox = byId("keep-ordering");
  const label = checkbox.parentElement;
  if (checkbox.checked) {
    const body = JSON.stringify({ customer: "Robot", product: "tea", quantity: 1 });
    // Most orders take milliseconds, so a message for each would only flicker.
    const slow = setTimeout(() => say(label, "Waiting for the nodes…"), 300);
    try {
      const { number } = await placeOrder(label, body, crypto.randomUUID());
      say(label, `Order ${number} is placed.`);
    } catch (error) {
      say(label, error.message, { isError: true });
    }
    clearTimeout(slow);
  }
  setTimeout(() => void keepOrdering(), 1_000);
}

const orderButton = byId("order").querySelector("button");
/** The visitor's last order, as `{ body, key }`. */
let previous;

/** Sends the visitor's order. Every message names it, because the form may have changed since. */
async function submitOrder({ body, key }, result = "is placed") {
  const { customer, product, quantity } = JSON.parse(body);
  if (customer === "") throw new Error("Enter the customer's name.");
  const suffix = ` (${customer}, ${quantity} × ${product})`;
  previous = { body, key };
  // A node may place an order after the page has gone. If a reload forgot it, the visitor would
  // order again, so the next page continues with the same key.
  sessionStorage.setItem("waitingOrder", JSON.stringify(previous));
  say(orderButton, `Waiting for two nodes to store the order…${suffix}`);
  try {
    const { number } = await placeOrder(orderButton, body, key, suffix);
    say(orderButton, `Order ${number} ${result}.${suffix}`);
  } finally {
    sessionStorage.removeItem("waitingOrder");
  }
}

// A repeated click or Enter sends the same key again, so the shop returns the same order.
orderButton.onclick = (event) => {
  if (!isBusy(orderButton) && !isRepeat(event)) previous = undefined;
};
byId("order").onsubmit = (event) => {
  event.preventDefault();
  const { customer, product, quantity } = Object.fromEntries(new FormData(event.target));
  const body = JSON.stringify({ customer: customer.trim(), product, quantity: Number(quantity) });
  const isSame = previous?.body === body;
  const isRefused = isBusy(orderButton) && !isSame;
  byId("unsent").textContent = isRefused
    ? `The order for ${customer} was not sent. Place it once the earlier order is confirmed.`
    : "";
  void run(orderButton, () =>
    isSame
      ? submitOrder(previous, "was sent twice, and placed once")
      : submitOrder({ body, key: crypto.randomUUID() }),
  );
};

const waitingOrder = JSON.parse(sessionStorage.getItem("waitingOrder"));
if (waitingOrder !== null) void run(orderButton, () => submitOrder(waitingOrder));
// A waiting photo continues once its product has a card.
for (const product of listWaitingPhotos())
  document.querySelector("#shop .unknown").append(` Your photo of ${product} will be sent then.`);
follow("/api/live", showPage);
void keepOrdering();
