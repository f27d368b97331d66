import { rateLimiter, withCron } from "@octopii/coordination";
import { defineStore, type ReadonlyDatabase, StoreRejection } from "@octopii/store";
import { z } from "zod";
import {
  dayMs,
  email,
  newOrder,
  type Order,
  order,
  priceCents,
  tables,
  tenant,
  user,
} from "./tables.js";
import { postWebhook } from "./webhook.js";

const requests = rateLimiter("requests", { limit: 600, intervalMs: 60_000 }); // for each tenant
const logins = rateLimiter("logins", { limit: 10, intervalMs: 600_000 }); // for each email

const session = z.string();
const newUser = user.omit({ tenant: true });
const filter = z
  .object({
    customer: order.shape.customer.optional(),
    status: order.shape.status.optional(),
    cursor: z.string().optional(),
  })
  .refine(({ cursor: _, ...by }) => Object.keys(by).length < 2, "Filter by at most one field");

type Database = ReadonlyDatabase<typeof tables>;

/** Handlers take a session instead of a tenant, so no request can name another tenant. */
function authenticate(db: Database, session: string) {
  const id = db.sessions.get(session)?.user;
  const user = id === undefined ? undefined : db.users.get(id);
  const tenant = user && db.tenants.get(user.tenant);
  if (!user || !tenant) throw new StoreRejection("UNAUTHENTICATED", undefined);
  return { id: user.tenant, tenant, user };
}

function findOrders(db: Database, tenant: number, by: z.infer<typeof filter>) {
  const page = { reverse: true, limit: 10, cursor: by.cursor };
  if (by.customer) return db.orders.by.customer.page({ ...page, prefix: [tenant, by.customer] });
  if (by.status) return db.orders.by.status.page({ ...page, prefix: [tenant, by.status] });
  return db.orders.by.tenant.page({ ...page, prefix: [tenant] });
}

const store = defineStore({
  name: "shop",
  include: [requests, logins],
  tables,

  commands: {
    signUp: {
      input: z.object({ session, name: tenant.shape.name, user: newUser }),
      run({ db, revision: id, reject }, { session, name, user }) {
        if (db.users.by.email.find([user.email])) return reject("EMAIL_TAKEN");
        db.tenants.insert(id, { name, lastOrder: 0, webhook: null });
        db.users.insert(id, { ...user, tenant: id });
        return db.sessions.insert(session, { user: id });
      },
    },
    addUser: {
      input: z.object({ session, user: newUser }),
      run({ db, revision, reject }, { session, user }) {
        const { id } = authenticate(db, session);
        if (db.users.by.email.find([user.email])) return reject("EMAIL_TAKEN");
        return db.users.insert(revision, { ...user, tenant: id });
      },
    },
    /** Counts an attempt to log in, and returns the hash that the password must match. */
    attemptLogIn: {
      input: email,
      run(context, email) {
        const { allowed, retryAfterMs } = logins.take(context, { key: email });
        if (!allowed) return context.reject("RATE_LIMITED", { retryAfterMs });
        const found = context.db.users.by.email.find([email]);
        if (!found) return undefined;
        return { user: found.key, passwordHash: found.value.passwordHash };
      },
    },
    logIn: ({ db }, { session, user }: { session: string; user: number }) =>
      db.sessions.insert(session, { user }),
    logOut: ({ db }, session: string) => db.sessions.delete(session),

    /** Counts a request toward its tenant's rate limit, and returns the tenant. */
    admit(context, session: string) {
      const { id } = authenticate(context.db, session);
      const { allowed, retryAfterMs } = requests.take(context, { key: String(id) });
      return allowed ? id : context.reject("RATE_LIMITED", { retryAfterMs });
    },
    setWebhook: {
      input: z.object({ session, webhook: tenant.shape.webhook }),
      run({ db }, { session, webhook }) {
        const { id } = authenticate(db, session);
        db.tenants.update(id, { webhook });
      },
    },

    placeOrder: {
      input: z.object({ session, order: newOrder }),
      run({ db, now, enqueue }, { session, order: input }) {
        const { id, tenant } = authenticate(db, session);
        const number = tenant.lastOrder + 1;
        const totalCents = priceCents[input.product] * input.quantity;
        const order: Order = {
          ...input,
          tenant: id,
          number,
          totalCents,
          status: "placed",
          placedAt: new Date(now),
        };
        // The job commits with the order. The group delivers the events of an order in sequence.
        if (tenant.webhook)
          order.webhookJob = enqueue("webhook", order, { group: `${id}/${number}` });
        db.orders.insert([id, number], order);
        db.tenants.update(id, { lastOrder: number });
        return { number };
      },
    },
    setStatus: {
      input: z.object({ session, number: z.int(), status: z.enum(["shipped", "cancelled"]) }),
      run({ db, enqueue, reject }, { session, number, status }) {
        const { id, tenant } = authenticate(db, session);
        const order = db.orders.get([id, number]);
        if (!order) return reject("NOT_FOUND");
        if (order.status === status) return undefined;
        if (order.status !== "placed") return reject("ORDER_CLOSED");
        order.status = status;
        if (tenant.webhook)
          order.webhookJob = enqueue("webhook", order, { group: `${id}/${number}` });
        return db.orders.set([id, number], order);
      },
    },

    /** Sums the orders of the UTC day that ends at `scheduledAt`, one page in each transaction. */
    report: {
      input: z.object({ scheduledAt: z.int(), cursor: z.string().optional() }),
      run({ db, schedule }, { scheduledAt, cursor }) {
        const start = new Date(Math.ceil(scheduledAt / dayMs - 1) * dayMs);
        const day = start.toISOString().slice(0, 10);
        const page = db.orders.by.time.page({ gte: [start], lt: [new Date(scheduledAt)], cursor });
        for (const row of page.entries) {
          const { tenant, number, status, totalCents } = row.value;
          const sum = db.reports.get([tenant, day]) ?? { orders: 0, totalCents: 0, lastOrder: 0 };
          // With `lastOrder`, a second run for the same day counts no order twice.
          if (status === "cancelled" || number <= sum.lastOrder) continue;
          const totals = { orders: sum.orders + 1, totalCents: sum.totalCents + totalCents };
          db.reports.set([tenant, day], { day, ...totals, lastOrder: number });
        }
        if (page.cursor)
          schedule({ key: `report/${day}`, afterMs: 0 }, "report", {
            scheduledAt,
            cursor: page.cursor,
          });
      },
    },
  },

  queries: {
    account({ db }, session: string) {
      const { id, tenant, user } = authenticate(db, session);
      const reports = db.reports.range({ prefix: [id], reverse: true, limit: 7 });
      const { name, webhook } = tenant;
      return { name, webhook, email: user.email, reports: reports.map(({ value }) => value) };
    },
    /** One page, newest first. As a live query, it ends when the session does. */
    orders: {
      input: z.object({ session, filter }),
      run({ db, jobs }, { session, filter }) {
        const { id } = authenticate(db, session);
        const page = findOrders(db, id, filter);
        const orders = page.entries.map(({ value: { webhookJob, ...order } }) => ({
          ...order,
          webhook: webhookJob === undefined ? undefined : jobs.get(webhookJob)?.state,
        }));
        return { orders, cursor: page.cursor };
      },
    },
    /** For the job below. No route calls it. */
    webhook: ({ db }, tenant: number) => db.tenants.get(tenant)?.webhook,
  },

  jobs: {
    webhook: {
      input: order,
      maxAttempts: 5, // A dead letter after about 15 seconds. A real service would try for longer.
      timeoutMs: 10_000,
      alarmOnFailure: false, // Only the tenant can fix its URL, and its page shows the failure.
      async run({ webhookJob: _, ...order }, { id, queries, signal }) {
        const webhook = await queries.webhook(order.tenant);
        // A job runs at least once, so the receiver must ignore an `id` that it has seen.
        if (webhook) await postWebhook(webhook, { id, order }, signal);
      },
    },
  },
});

export const shop = withCron(store, { report: { schedule: "0 0 * * *", missed: "all" } });
