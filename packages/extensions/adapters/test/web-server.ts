// Runs a node and an Express application that uses all adapters, and prints the HTTP port.
import type { AddressInfo } from "node:net";
import { connect, startNode } from "@octopii/store";
import express from "express";
import { rateLimit } from "express-rate-limit";
import session from "express-session";
import Keyv from "keyv";
import { Server } from "socket.io";
import { RateLimitStore } from "../src/express-rate-limit/index.js";
import { SessionStore } from "../src/express-session/index.js";
import { adaptersStore } from "../src/index.js";
import { KeyvStore } from "../src/keyv/index.js";
import { createAdapter } from "../src/socket-io/index.js";

const { addresses, limit, clientCredentials, ...options } = JSON.parse(process.argv[2] as string);
const node = await startNode(adaptersStore, options);
const backend = clientCredentials
  ? connect<typeof adaptersStore>({ addresses, transport: "tcp", credentials: clientCredentials })
  : node;
const cache = new Keyv(new KeyvStore(backend), { throwOnErrors: true });

const app = express();
app.get("/leader", (_request, response) => void response.json(node.isExecuting));
app.use(
  session({
    store: new SessionStore(backend),
    secret: "test",
    resave: false,
    saveUninitialized: false,
    cookie: { maxAge: 600_000 },
  }),
);
app.get("/login/:user", async (request, response) => {
  Object.assign(request.session, { user: request.params.user });
  await cache.set(request.params.user, "cached");
  response.json(null);
});
app.get("/logout", (request, response, next) => {
  request.session.destroy((error) => (error ? next(error) : response.json(null)));
});
app.get("/me", async (request, response) => {
  const { user } = request.session as { user?: string };
  response.json({ user, profile: user && (await cache.get(user)) });
});
app.get(
  "/limited",
  rateLimit({ store: new RateLimitStore(backend, { prefix: "all" }), windowMs: 600_000, limit }),
  (_request, response) => void response.json(null),
);
const server = app.listen(0, "127.0.0.1", () =>
  console.log((server.address() as AddressInfo).port),
);
const io = new Server(server, { adapter: createAdapter(backend) });
io.on("connection", (socket) => socket.on("say", (value) => io.emit("value", value)));
