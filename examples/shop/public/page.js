export const byId = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const money = (cents) => (cents / 100).toLocaleString("en", { style: "currency", currency: "USD" });
const rejections = { SOLD_OUT: "Not enough is left in stock." };

export function say(text, { isError = false } = {}) {
  byId("message").textContent = text;
  byId("message").classList.toggle("failed", isError);
}

/**
 * Sends a request until a node accepts or refuses it. Repeating is safe: an order has a key, and a
 * second upload of a photo stores the same file.
 */
async function send(method, path, body, key) {
  const request = { method, body, headers: { "Idempotency-Key": key } };
  for (;;) {
    const response = await fetch(path, request).catch(() => Response.error());
    const result = await response.json().catch(() => null);
    if (response.ok && result) return result;
    const isRefused = response.status >= 400 && response.status < 500;
    if (isRefused) throw new Error(rejections[result?.code] ?? result?.message ?? "Refused.");
    say("The shop has not confirmed that yet. Retrying…");
    await sleep(500);
  }
}

/** Disables a button while `action` runs, and shows its error. */
async function run(button, action) {
  button.disabled = true;
  await action().catch((error) => say(error.message, { isError: true }));
  button.disabled = false;
}

async function placeOrder(order, key) {
  const { number, isRepeat } = await send("POST", "/api/orders", JSON.stringify(order), key);
  say(`Order ${number} ${isRepeat ? "arrived twice, and was placed once" : "is placed"}.`);
}

async function uploadPhoto(product, file) {
  // The server enforces this limit too. Checking here saves sending a file that it would refuse.
  if (file.size > 10_000_000) throw new Error("The file is too large. The limit is 10 MB.");
  // The server checks only the first bytes, so only the browser can notice a damaged image.
  const image = await createImageBitmap(file).catch(() => null);
  if (image === null) throw new Error("The file is not a PNG, JPEG or WebP image.");
  image.close();
  say(`Copying ${(file.size / 1e6).toFixed(1)} MB to a second node…`);
  // Read the file now. If it changed on disk, every retry would fail.
  const bytes = await file.arrayBuffer();
  const path = `/api/products/${product}/photo`;
  const { nodeId } = await send("PUT", path, bytes, crypto.randomUUID());
  say(`The photo is on node ${nodeId} and on a second node.`);
}

function addProduct(name) {
  byId("order").product.add(new Option(name));
  const card = byId("product").content.firstElementChild.cloneNode(true);
  card.id = `product-${name}`;
  const button = card.querySelector("button");
  const input = card.querySelector("input");
  button.setAttribute("aria-label", `Upload photo of ${name}`);
  button.onclick = () => input.click();
  input.onchange = async () => {
    const [file] = input.files;
    if (file) await run(button, () => uploadPhoto(name, file));
    input.value = "";
  };
  // Loading fails if the node that serves the picture is stopped. Another node then serves it.
  const image = card.querySelector("img");
  image.onerror = () =>
    setTimeout(() => image.setAttribute("src", image.getAttribute("src")), 1_000);
  byId("products").append(card);
  return card;
}

function showProduct(name, { cents, stock, photo }) {
  const card = byId(`product-${name}`) ?? addProduct(name);
  card.querySelector("h2").textContent = `${name} ${money(cents)}`;
  card.querySelector(".stock").textContent = `${stock.toLocaleString("en")} left`;
  const image = card.querySelector("img");
  const source = photo ? `/api/photos/${photo}` : `/products/${name}.svg`;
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

/** Follows the live query. If its node stops, the next connection reaches another. */
function follow() {
  const events = new EventSource("/api/live");
  events.onmessage = ({ data }) => {
    const { products, orders } = JSON.parse(data);
    byId("live").textContent = "live";
    for (const [name, product] of Object.entries(products)) showProduct(name, product);
    byId("orders").replaceChildren();
    for (const order of orders) showOrder(order, products);
  };
  // An EventSource reconnects by itself only after some seconds, and never after a status of 502.
  events.onerror = () => {
    byId("live").textContent = "reconnecting";
    events.close();
    setTimeout(follow, 300);
  };
}

async function keepOrdering() {
  if (byId("keep-ordering").checked) {
    const order = { customer: "Robot", product: "tea", quantity: 1 };
    await placeOrder(order, crypto.randomUUID()).catch(({ message }) =>
      say(message, { isError: true }),
    );
  }
  setTimeout(() => void keepOrdering(), 1_000);
}

// The cluster can respond between the two clicks of a double click. `detail` counts the clicks, so
// the second one keeps the key of the first, and the shop recognizes the order.
let orderKey = crypto.randomUUID();
const orderButton = byId("order").querySelector("button");
orderButton.onclick = ({ detail }) => {
  if (detail < 2) orderKey = crypto.randomUUID();
};
byId("order").onsubmit = (event) => {
  event.preventDefault();
  const { customer, product, quantity } = Object.fromEntries(new FormData(event.target));
  void run(orderButton, () =>
    placeOrder({ customer, product, quantity: Number(quantity) }, orderKey),
  );
};

follow();
void keepOrdering();
