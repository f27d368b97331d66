/** One row of the benchmark's tables. */
export interface User {
  id: number;
  name: string;
  email: string;
  score: number;
  isActive: boolean;
}

export const createUser = (id: number): User => ({
  id,
  name: `user ${id}`,
  email: `u${id}@example.com`,
  score: id % 100,
  isActive: true,
});

/** What a job runs on. */
export interface JobContext {
  /** The checkout whose build it runs. */
  readonly checkout: string;
  /** An empty directory. */
  readonly directory: string;
  /** A multiple of {@link callRows}. */
  readonly rowCount: number;
}

/** Milliseconds of CPU time for the same work. */
export type Times = [ours: number, peer: number];

/** The number of rows that one call reads or writes. */
export const callRows = 1_000;

/** Returns the CPU time that this process, with all its threads, uses while `work` runs. */
export async function measureCpuMs(work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** Passes the first ID of each call's rows to `call`, and waits for each call. */
export async function callForAll(rowCount: number, call: (from: number) => unknown): Promise<void> {
  for (let from = 0; from < rowCount; from += callRows) await call(from);
}
