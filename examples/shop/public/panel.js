// The panel of nodes. Its routes under /demo are in demo/intercept.ts.
import { byId, isRepeat, run, say } from "./controls.js";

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
    const summary = `No quorum: ${count}, and an order needs ${quorum}. Start a node.`;
    return { outage: "no quorum", summary };
  }
  const leader = nodes.find((node) => node.isLeader);
  if (!leader) return { outage: "no leader", summary: `${count}. They are electing a leader…` };
  const rule = `A write is confirmed once it is on ${quorum} disks.`;
  return { summary: `${count}, and node ${leader.id} leads. ${rule}` };
}

function describeRole(node, outage) {
  if (!node.isRunning) return "stopped";
  if (node.state !== "up") return node.state;
  if (node.appliedIndex === null) return "no response";
  if (outage) return "waiting";
  return node.isLeader ? "leader" : "follower";
}

async function controlNode(button, id, action) {
  say(button, "");
  const url = `/demo/nodes/${id}/${action}`;
  const response = await fetch(url, { method: "POST" }).catch(() => Response.error());
  if (!response.ok) throw new Error(`Node ${id} did not ${action}. See the terminal.`);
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
  const links = node.transports.join(" and ").replace(/quic|tcp/g, (name) => name.toUpperCase());
  setText(card.querySelector(".links"), links ? `Links: ${links}` : "No links");

  const button = card.querySelector("button");
  const label = node.isRunning ? "Stop" : "Start";
  setText(button, label);
  button.setAttribute("aria-label", `${label} node ${node.id}`);
  // The first click turns Start into Stop, so the second of a double click would undo it.
  button.onclick = (event) => {
    if (!isRepeat(event)) void run(button, () => controlNode(button, node.id, label.toLowerCase()));
  };
}

/** The most bytes that each node has lacked since it last had every photo. */
const backlogs = new Map();

/** Returns a node's `files` status, or null if the node is down. */
async function readCopies({ id, isRunning, appliedIndex }) {
  if (!isRunning || appliedIndex === null) return null;
  const response = await fetch(`/api/nodes/${id}/photos`, { signal: AbortSignal.timeout(1_000) });
  if (!response.ok) throw new Error(`Node ${id} did not respond.`);
  const none = { count: 0, missingCount: 0, missingBytes: 0, isComplete: true };
  return (await response.json()) ?? none;
}

async function showAllCopies(nodes) {
  const results = await Promise.allSettled(nodes.map(readCopies));
  // If a node stops during an upload, the others count that file as missing until the leader drops
  // it, up to 30 seconds later. A confirmed photo is on one of any two nodes, so files that every
  // node lacks are such leftovers.
  const counts = results.flatMap(({ value }) => value?.missingCount ?? []);
  const leftoverCount = counts.length > 1 ? Math.min(...counts) : 0;
  for (const [at, { status, value }] of results.entries())
    if (status === "fulfilled") showCopies(nodes[at].id, value, leftoverCount);
}

/** Shows how much of its backlog a node has fetched. */
function showCopies(id, files, leftoverCount) {
  const copies = byId(`node-${id}`).querySelector(".copies");
  // A node that is down misses new photos, so its last bar would be wrong.
  if (files === null) {
    backlogs.delete(id);
    return copies.replaceChildren("Photos unknown");
  }
  const { count, missingCount, isComplete } = files;
  const missingBytes = isComplete && missingCount === leftoverCount ? 0 : files.missingBytes;
  // After a start, a node learns of the photos that it lacks only from the leader.
  if (!isComplete && missingBytes === 0) return copies.replaceChildren("Photos unknown");
  const backlog = missingBytes === 0 ? 0 : Math.max(missingBytes, backlogs.get(id) ?? 0);
  backlogs.set(id, backlog);
  // A photo counts once its upload is confirmed, but a node that lacks nothing has it before that.
  const isCopying = [...backlogs.values()].some((bytes) => bytes > 0);
  if (count === 0 && !isCopying) return copies.replaceChildren("No photos yet");
  const bar = document.createElement("progress");
  bar.value = backlog === 0 ? 1 : 1 - missingBytes / backlog;
  bar.ariaLabel = `Photos on node ${id}`;
  copies.replaceChildren(backlog === 0 ? "Photos" : "Copying", bar);
}

function showSummary({ summary, outage }) {
  const hasOutage = outage !== undefined;
  setText(byId("summary"), summary);
  byId("summary").classList.toggle("failed", hasOutage);
  // A node without a quorum keeps its event streams open, so the badge of the orders would still
  // say "live". Another badge takes its place during an outage.
  setText(byId("outage"), outage ?? "");
  byId("outage").hidden = !hasOutage;
  byId("live").hidden = hasOutage;
}

async function watchCluster() {
  try {
    const response = await fetch("/demo/nodes");
    // Only `pnpm start` adds these routes. Without them, the shop has no panel.
    byId("cluster").hidden = response.status === 404;
    if (response.status === 404) return;
    const nodes = await response.json();
    const description = describeCluster(nodes);
    for (const node of nodes) showNode(node, description.outage);
    showSummary(description);
    await showAllCopies(nodes);
  } catch {
    byId("nodes").replaceChildren();
    showSummary({ outage: "offline", summary: "The demonstration has ended. Run it again." });
  }
  setTimeout(() => void watchCluster(), 250);
}

await watchCluster();
