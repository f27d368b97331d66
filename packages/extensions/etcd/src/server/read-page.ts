import { getErrorMessage } from "@octopii/common";
import type { ServiceContext } from "./service.js";
import { isLearner, listAlarms, version } from "./status-service.js";

/** The response to a path outside the API. A string is sent as text, and an object as JSON. */
interface Page {
  readonly status: number;
  readonly body: string | object;
}

/** Resolves to the reason for a failure, or to undefined. */
type Check = (context: ServiceContext) => Promise<string | undefined>;

const timeoutMs = 5_000;

const checkRead = ({ backend, signal }: ServiceContext, consistency: "stale" | "linearizable") =>
  backend.readRevisions({ consistency, signal, timeoutMs }).then(() => undefined, getErrorMessage);

const liveness: Record<string, Check> = {
  serializable_read: (context) => checkRead(context, "stale"),
};
const readiness: Record<string, Check> = {
  ...liveness,
  data_corruption: async ({ node }) =>
    listAlarms(node).includes("CORRUPT") ? "alarm activated: CORRUPT" : undefined,
  linearizable_read: async (context) =>
    context.node.cluster.leader === null
      ? "etcdserver: no leader"
      : checkRead(context, "linearizable"),
  non_learner: async ({ node }) => (isLearner(node) ? "not supported for learner" : undefined),
};

/** Answers `/version`, `/health`, `/livez` and `/readyz`, and any other path with 404. */
export async function readPage(
  context: ServiceContext,
  path: string,
  query: URLSearchParams,
): Promise<Page> {
  if (path === "/version")
    return { status: 200, body: { etcdserver: version, etcdcluster: version, storage: version } };
  if (path === "/health") return readHealth(context, query);
  for (const [root, checks] of Object.entries({ "/livez": liveness, "/readyz": readiness })) {
    const selected = Object.entries(checks).filter(([name]) =>
      path === root ? !query.getAll("exclude").includes(name) : path === `${root}/${name}`,
    );
    if (path === root || selected.length > 0) return runChecks(context, selected, query);
  }
  return { status: 404, body: { code: 5, message: "Not Found" } };
}

/** As in etcd, the response lists the checks if one fails or the query has `verbose`. */
async function runChecks(
  context: ServiceContext,
  checks: readonly [string, Check][],
  query: URLSearchParams,
): Promise<Page> {
  let [report, hasFailed] = ["", false];
  for (const [name, check] of checks) {
    const reason = await check(context);
    hasFailed ||= reason !== undefined;
    report += reason === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${reason}\n`;
  }
  if (hasFailed) return { status: 503, body: `${report}\n` };
  return { status: 200, body: `${query.has("verbose") ? report : ""}ok\n` };
}

async function readHealth(context: ServiceContext, query: URLSearchParams): Promise<Page> {
  const { node } = context;
  const fail = (reason: string) => ({ status: 503, body: { health: "false", reason } });
  const alarm = listAlarms(node).find((one) => !query.getAll("exclude").includes(one));
  if (alarm !== undefined) return fail(`ALARM ${alarm}`);
  const consistency = query.get("serializable") === "true" ? "stale" : "linearizable";
  if (consistency !== "stale" && node.cluster.leader === null) return fail("RAFT NO LEADER");
  const reason = await checkRead(context, consistency);
  if (reason !== undefined) return fail(`RANGE ERROR:${reason}`);
  return { status: 200, body: { health: "true", reason: "" } };
}
