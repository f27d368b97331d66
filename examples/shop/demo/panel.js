const byId = (id) => document.getElementById(id);

// A node without a quorum keeps its event streams open, so the shop's own badge would still say
// "live". This badge takes its place during an outage.
const outageBadge = document.createElement("span");
outageBadge.id = "outage";
outageBadge.className = "badge failed";
outageBadge.hidden = true;
byId("live").after(outageBadge);

/** Leaves equal text alone, so that a screen reader does not announce it after every poll. */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Returns a summary of the cluster, and the kind of outage if it cannot commit orders. */
function describeCluster(nodes) {
  const up = nodes.filter((node) => node.state === "up").length;
  const quorum = Math.floor(nodes.length / 2) + 1;
  const count = `${up} of ${nodes.length} nodes up`;
  if (up < quorum) {
    const summary = `No quorum: ${count}, and an order needs ${quorum}. Start a node to continue.`;
    return { outage: "no quorum", summary };
  }
  const leader = nodes.find((node) => node.isLeader);
  if (!leader) return { outage: "no leader", summary: `${count}. They are electing a leader…` };
  const rule = `An order is confirmed once it is on ${quorum} of their disks.`;
  return { summary: `${count}, and node ${leader.id} leads. ${rule}` };
}

function describeRole(node, outage) {
  if (!node.isRunning) return "stopped";
  if (node.state !== "up") return node.state;
  if (node.appliedIndex === null) return "no response";
  if (outage) return "waiting";
  return node.isLeader ? "leader" : "follower";
}

async function controlNode(id, action) {
  byId("error").textContent = "";
  const url = `/demo/nodes/${id}/${action}`;
  const response = await fetch(url, { method: "POST" }).catch(() => Response.error());
  if (!response.ok) byId("error").textContent = `Node ${id} did not ${action}. See the terminal.`;
}

function addCard(id) {
  const card = byId("node").content.firstElementChild.cloneNode(true);
  card.id = `node-${id}`;
  card.querySelector("strong").textContent = `Node ${id}`;
  byId("nodes").append(card);
  return card;
}

/** Updates a node's card in place, because a new button would lose the focus or a click. */
function showNode(node, outage) {
  const card = byId(`node-${node.id}`) ?? addCard(node.id);
  const role = describeRole(node, outage);
  card.dataset.role = role;
  setText(card.querySelector(".badge"), role);
  // A stopped node keeps its last figure, which shows how far it falls behind.
  if (node.appliedIndex !== null) setText(card.querySelector(".applied"), `${node.appliedIndex}`);

  const button = card.querySelector("button");
  const label = node.isRunning ? "Stop" : "Start";
  setText(button, label);
  button.setAttribute("aria-label", `${label} node ${node.id}`);
  button.onclick = () => controlNode(node.id, label.toLowerCase());
}

function showSummary({ summary, outage }) {
  const hasOutage = outage !== undefined;
  setText(byId("summary"), summary);
  byId("summary").classList.toggle("failed", hasOutage);
  setText(outageBadge, outage ?? "");
  outageBadge.hidden = !hasOutage;
  byId("live").hidden = hasOutage;
}

/** Shows the state of the nodes, and keeps it current. */
export async function watchCluster() {
  try {
    const response = await fetch("/demo/nodes");
    const nodes = await response.json();
    const description = describeCluster(nodes);
    for (const node of nodes) showNode(node, description.outage);
    showSummary(description);
  } catch {
    byId("nodes").replaceChildren();
    showSummary({ outage: "offline", summary: "The demonstration has ended. Run it again." });
  }
  setTimeout(() => void watchCluster(), 300);
}
