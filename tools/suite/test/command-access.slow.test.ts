import { createCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import {
  coordination,
  rateLimiter,
  topic,
  withCron,
} from "../../../packages/extensions/coordination/src/index.ts";
import { Handlers } from "../../../packages/extensions/store/src/execution/executor/handlers.ts";
import { defineStore } from "../../../packages/extensions/store/src/index.ts";
import { getAccess } from "../../../packages/extensions/store/src/remote/rpc/authorize-calls.ts";

/** Add a new command only after deciding who may call it. `audited` needs `read-write`. */
const expected = {
  admin: `
    $data.edit $data.import $data.purge
    $timers.cancel $timers.pause $timers.resume $timers.retry`,
  audited: `
    $jobs.cancel $jobs.changeAll $jobs.delete $jobs.pause $jobs.promote $jobs.resume $jobs.retry`,
  "read-write": `
    $jobs.complete $jobs.enqueue $jobs.poll $jobs.renew $jobs.sync
    kvDelete kvDeletePage kvPut kvTransaction
    leaseGrant leaseKeepAlive leasePark leaseRevoke lockEnqueue
    rateLimit.a.reset rateLimit.a.take
    topic.a.append topic.a.commit topic.a.seek`,
  internal: `
    $access.deny $jobs.checkLease
    cronEnqueue cronTick
    leaseCheckpoint leaseExpire lockGrant
    topic.a.trim`,
};

const limiter = rateLimiter("a", { limit: 1, intervalMs: 1_000 });
const include = [coordination(), topic("a"), limiter];
const store = withCron(defineStore({ name: "all", include }), {});

it("gives every built-in and module command the listed access", () => {
  const addBuiltIns = vi.spyOn(Handlers.prototype, "addBuiltIns");
  onTestFinished(() => addBuiltIns.mockRestore());
  createCluster(store).create(1);
  const names = [...addBuiltIns.mock.calls.flat(), store].flatMap(({ commands = {} }) =>
    Object.keys(commands),
  );
  const listed = Object.entries(expected).flatMap(([access, text]) =>
    (text.match(/\S+/g) ?? []).map((name) => [name, access]),
  );
  const actual = names.map((name) => [name, getAccess(store.commands, name)]);
  expect(Object.fromEntries(actual)).toEqual(Object.fromEntries(listed));
});
