import { setTimeout as sleep } from "node:timers/promises";
import type { Member } from "../cluster/cluster.js";
import { withContenders } from "../cluster/contenders.js";
import { startPostgres } from "../cluster/databases/postgres-cluster.js";
import { findPostgresProgram, findVersion } from "../cluster/databases/programs.js";
import { type RoundResult, runRound, type Send } from "../cluster/load.js";
import { readSettings, type Settings } from "../cluster/settings.js";
import { compareWithEtcd, createSmallPuts, repeat } from "../cluster/workload.js";
import { createRow, median, type Row } from "../row.js";
import { withDirectory } from "../store/cluster.js";
import type { EngineName } from "../store/rows-store.js";
import { createUser, initialIndexes, pageRows, toKey, type User } from "./users.js";
import { fill, rowCount, teams, type UsersCluster, withUsersCluster } from "./users-cluster.js";
import { fillPostgres, postgresSettings } from "./users-postgres.js";

const rate = { unit: "calls/s", better: "more" } as const;
const time = { unit: "ms", better: "less" } as const;
const maxBlockMs = 50;
const liveQueries = 10_000;

/** In this order, so that the reads see the table as it was loaded. */
const workloads = {
  count: measureCount,
  "page-and-insert": compareWithPostgres,
  "live-unrelated": measureUnrelatedQueries,
  "live-delay": measureLiveDelay,
  build: measureBuild,
};

/** Measures indexes, counts and live queries on one large table, and the size of its rows. */
export async function benchTables(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress, 1_000, 3);
  const selected = Object.entries(workloads).filter(([name]) => settings.isRowSelected(name));
  const rows: Row[] = [];
  if (selected.length > 0)
    await withUsersCluster(
      { size: 3, engine: readEngine(), indexCount: initialIndexes },
      async (it) => {
        const startedAt = performance.now();
        const report = (step: string): void =>
          progress(`tables: ${step}, at ${Math.round((performance.now() - startedAt) / 1_000)} s`);
        report(`loading ${rowCount} rows`);
        await fill(it);
        for (const [name, measure] of selected) {
          report(name);
          rows.push(...(await measure(it, settings)));
        }
        report("stopping");
      },
    );
  if (settings.isRowSelected("size")) rows.push(...(await measureSizes()));
  return rows;
}

function readEngine(): EngineName {
  const { OCTOPII_BENCH_ENGINE: engine = "memory" } = process.env;
  if (engine === "memory" || engine === "lmdb") return engine;
  throw new Error(`OCTOPII_BENCH_ENGINE must be memory or lmdb, not "${engine}".`);
}

/** Reports the longest event-loop block on any node since it began to watch for blocks. */
async function createBlockRow(name: string, { members, probe }: UsersCluster): Promise<Row> {
  const blocks = await Promise.all(members.map((member) => probe(member, "takeLongestBlockMs")));
  const samples = [Math.max(...blocks)];
  return createRow({ name: `tables/${name}/longest-block`, ...time, samples, goal: maxBlockMs });
}

function expectRows(count: number, expected: number): number {
  if (count !== expected) throw new Error(`A read found ${count} rows instead of ${expected}.`);
  return count;
}

function measureCount(cluster: UsersCluster, settings: Settings): Promise<Row[]> {
  const keys = Math.min(100_000, rowCount);
  const load = { ...createSmallPuts(1), operation: "count", valueBytes: 64, keys } as const;
  const count = async () => expectRows(await cluster.client.queries.count(toKey(keys)), keys);
  return withContenders(["etcd"], { etcd: settings.etcd }, async (contenders) => {
    const etcd = contenders.get("etcd");
    const rounds = await repeat(settings, async (durationMs) => ({
      theirs: await etcd?.run({ ...load, durationMs }),
      ours: await runRound({ ...load, durationMs }, count),
    }));
    // Watching for blocks takes CPU time, so it has a round of its own.
    await Promise.all(cluster.members.map((member) => cluster.probe(member, "watchBlocks")));
    await runRound({ ...load, durationMs: settings.roundMs }, count);
    const theirs = rounds.flatMap((round) => round.theirs?.p50Ms ?? []);
    const samples = rounds.map(({ ours }) => ours.p50Ms);
    const name = `count-${keys}-keys`;
    return [
      createRow({
        name: `tables/${name}`,
        ...time,
        samples,
        ...compareWithEtcd(theirs, 2, settings),
      }),
      await createBlockRow(name, cluster),
    ];
  });
}

function compareWithPostgres({ client }: UsersCluster, settings: Settings): Promise<Row[]> {
  const isSelected = settings.select(["postgres"]).length > 0;
  const version = isSelected ? findVersion(() => findPostgresProgram()) : null;
  const peerName = version === null ? "PostgreSQL" : `PostgreSQL ${version}, in this run`;
  const store = {
    insert: (row: [string, User]): Promise<unknown> => client.commands.insert(row),
    page: async (team: string): Promise<unknown[]> => (await client.queries.page(team)).entries,
  };
  const page = (system: typeof store) => async (index: number) =>
    expectRows((await system.page(`team-${index % teams}`)).length, pageRows);
  const insert = (system: typeof store) => (index: number) =>
    system.insert([toKey(rowCount + index), createUser(rowCount + index, teams)]);
  const loads = [
    [`page-of-${pageRows}-rows-by-index`, page, 64, 1.5],
    ["insert-with-3-indexes", insert, 1_000, 3],
  ] as const;
  return withDirectory(async (directory) => {
    const servers = version === null ? null : await startPostgres(directory, postgresSettings);
    try {
      const postgres = servers && (await fillPostgres(servers.pool));
      const rows: Row[] = [];
      for (const [work, createSend, inFlight, goalRatio] of loads) {
        const rounds = await repeat(settings, async (durationMs) => ({
          ours: await runRound({ inFlight, durationMs }, createSend(store)),
          theirs: postgres && (await runRound({ inFlight, durationMs }, createSend(postgres))),
        }));
        const name = `tables/${work}-${inFlight}-in-flight`;
        const samples = rounds.map(({ ours }) => ours.perSecond);
        const theirs = rounds.flatMap((round) => round.theirs?.perSecond ?? []);
        const peer = { name: peerName, samples: theirs };
        rows.push(createRow({ name, ...rate, samples, ...(isSelected && { peer, goalRatio }) }));
      }
      return rows;
    } finally {
      await servers?.close();
    }
  });
}

/** Subscribes to a page of each team on the leader, and writes rows between those teams. */
async function measureUnrelatedQueries({ client }: UsersCluster, settings: Settings) {
  const save: Send = (index) => {
    const id = 90_000_000 + (index % liveQueries);
    const user = createUser(id, liveQueries, index);
    return client.commands.save([toKey(id), { ...user, team: `${user.team}-unwatched` }]);
  };
  const measure = async (durationMs: number) => ({
    p50Ms: (await runRound({ inFlight: 1, durationMs: durationMs / 2 }, save)).p50Ms,
    perSecond: (await runRound({ inFlight: 1_000, durationMs: durationMs / 2 }, save)).perSecond,
  });
  const rounds = await repeat(settings, async (durationMs) => {
    const none = await measure(durationMs);
    const startedAt = performance.now();
    const queries = Array.from({ length: liveQueries }, (_, i) => client.live.page(`team-${i}`));
    await Promise.all(queries.map((query) => query.next()));
    const subscribeMs = performance.now() - startedAt;
    const changes = Promise.all(queries.map((query) => query.next()));
    const many = await measure(durationMs);
    await Promise.all(queries.map((query) => query.return()));
    expectRows((await changes).filter(({ done }) => !done).length, 0);
    // The node ends the subscriptions after `return()` has resolved.
    await sleep(2_000);
    return { none, many, subscribeMs };
  });
  const compare = (figure: "p50Ms" | "perSecond") => ({
    samples: rounds.map(({ many }) => many[figure]),
    peer: { name: "no live queries", samples: rounds.map(({ none }) => none[figure]) },
  });
  const name = `tables/command-with-${liveQueries}-unrelated-live-queries`;
  const samples = rounds.map(({ subscribeMs }) => subscribeMs);
  return [
    createRow({ name: `tables/starting-${liveQueries}-live-queries`, ...time, samples }),
    createRow({ name: `${name}-p50`, ...time, ...compare("p50Ms"), goalRatio: 1.2 }),
    createRow({
      name: `${name}-1000-in-flight`,
      ...rate,
      ...compare("perSecond"),
      goalRatio: 1 / 1.2,
    }),
  ];
}

/** Times a command on the leader, and then the wait for its result from a follower. */
async function measureLiveDelay(cluster: UsersCluster, settings: Settings): Promise<Row[]> {
  const follower = await cluster.connectToFollower();
  try {
    const results = follower.live.page("team-0");
    await results.next();
    let changedAt = Date.now();
    const rounds = await repeat(settings, async (durationMs) => {
      const [commands, delays]: [number[], number[]] = [[], []];
      for (const end = performance.now() + durationMs; performance.now() < end; ) {
        const [next, startedAt] = [results.next(), performance.now()];
        await cluster.client.commands.save([toKey(0), createUser(0, teams, ++changedAt)]);
        const acknowledgedAt = performance.now();
        if ((await next).value?.result.entries[0]?.value.changedAt !== changedAt)
          throw new Error("A live result lacks the last command's row.");
        delays.push(performance.now() - acknowledgedAt);
        commands.push(acknowledgedAt - startedAt);
      }
      return { commandMs: median(commands), delayMs: median(delays) };
    });
    const name = "tables/live-result-on-a-follower-after-the-acknowledgement-p50";
    const peer = { name: "the command", samples: rounds.map(({ commandMs }) => commandMs) };
    const samples = rounds.map(({ delayMs }) => delayMs);
    return [createRow({ name, ...time, samples, peer, goalRatio: 1 })];
  } finally {
    await follower.close();
  }
}

/** The load updates rows, because inserts would add to the work of the build. */
async function measureBuild(cluster: UsersCluster, settings: Settings): Promise<Row[]> {
  const { client, members, probe } = cluster;
  const update = (durationMs: number): Promise<RoundResult> =>
    runRound({ inFlight: 64, durationMs }, (index) => {
      const id = index % rowCount;
      return client.commands.save([toKey(id), createUser(id, teams, rowCount + index)]);
    });
  const before = median((await repeat(settings, update)).map(({ perSecond }) => perSecond));
  const leader = await cluster.deployIndex();
  const startedAt = performance.now();
  await Promise.all(
    members.filter((one) => one !== leader).map((one) => probe(one, "watchBlocks")),
  );
  let commands = 0;
  let isBuilt = false;
  while (!isBuilt) {
    commands += (await update(250)).successes;
    isBuilt = await client.queries.isBuilt();
  }
  const seconds = (performance.now() - startedAt) / 1_000;
  const [samples, peer] = [[commands / seconds], { name: "before the build", value: before }];
  const name = "tables/index-build";
  return [
    await createBlockRow("index-build", cluster),
    createRow({ name: `${name}/updates-64-in-flight`, ...rate, samples, peer, goalRatio: 0.5 }),
    createRow({ name: `${name}/duration`, unit: "s", better: "less", samples: [seconds] }),
  ];
}

/** Loads four single nodes. They run at the same time, because nothing is timed. */
async function measureSizes(): Promise<Row[]> {
  const figures = { memory: ["allocated", "rss"], lmdb: ["rss", "disk"] } as const;
  const runs = (["memory", "lmdb"] as const).flatMap((engine) =>
    [0, initialIndexes].map((indexCount) =>
      withUsersCluster({ size: 1, engine, indexCount }, async (cluster) => {
        const readBytes = () => cluster.probe(cluster.members[0] as Member, "readBytes");
        const before = await readBytes();
        await fill(cluster);
        // LMDB commits in batches.
        await sleep(1_000);
        const after = await readBytes();
        return figures[engine].map((figure) => {
          const name = `tables/${engine}-engine/${indexCount}-indexes/${figure}-per-row`;
          const samples = [(after[figure] - before[figure]) / rowCount];
          return createRow({ name, unit: "B", better: "less", samples });
        });
      }),
    ),
  );
  return (await Promise.all(runs)).flat();
}
