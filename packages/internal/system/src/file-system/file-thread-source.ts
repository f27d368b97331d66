/**
 * The program of a `FileThread`, which maps each `FileStep` to the system calls that
 * `nodeFileSystem` makes for it. It is a string without imports, so a bundler can neither omit nor
 * rewrite it.
 *
 * Fsyncs wait for the disk, so they overlap in libuv's pool. All other calls block the thread.
 */
export const fileThreadSource = `
const fs = process.getBuiltinModule("node:fs");
const { parentPort, workerData: flags } = process.getBuiltinModule("node:worker_threads");
const concurrency = 8;
const progressIntervalMs = 20;
const slowStepMs = 0.5;
const exact = { bigint: true };
let reportedAt = 0;
Error.stackTraceLimit = 0;

const describe = ({ code, message }) => ({ code, message });
const getVersion = (stats) =>
  [stats.dev, stats.ino, stats.size, stats.mtimeNs, stats.ctimeNs].join(":");

const steps = {
  stat({ result }, path, followLinks) {
    const stats = (followLinks ? fs.statSync : fs.lstatSync)(path, exact);
    const mode = Number(stats.mode);
    const type = mode & fs.constants.S_IFMT;
    result.stats = {
      isFile: type === fs.constants.S_IFREG,
      isDirectory: type === fs.constants.S_IFDIR,
      isSymbolicLink: type === fs.constants.S_IFLNK,
      isSticky: (mode & 0o1000) === 0 ? undefined : true,
      size: Number(stats.size),
      permissions: mode & 0o777,
      modifiedAtMs: Number(stats.mtimeNs / 1000n) / 1000,
      version: getVersion(stats),
    };
  },
  expectUnused(state, path) {
    if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined)
      throw { code: "EEXIST", message: "the path exists" };
  },
  rename: (state, from, to) => fs.renameSync(from, to),
  open(state, path, mode, permissions) {
    state.file = fs.openSync(path, flags[mode], permissions ?? 0o644);
  },
  expectVersion({ file }, version) {
    const stats = fs.fstatSync(file, exact);
    if (getVersion(stats) !== version) throw { code: "ECHANGED", message: "the file has changed" };
    // See waitForNextTimestamp().
    const stepMs = stats.ctimeNs % 1000000000n === 0n ? 2020 : 20;
    const ageMs = Date.now() - Number(stats.ctimeMs);
    if (Math.abs(ageMs) < stepMs) return new Promise((done) => setTimeout(done, stepMs - ageMs));
  },
  read({ file, content, result }, start, end) {
    let at = start;
    while (at < end) {
      const count = fs.readSync(file, content, at, end - at, at - start);
      if (count === 0) break;
      at += count;
    }
    result.bytesRead = at - start;
  },
  write({ file, content }, start, end) {
    for (let at = start; at < end; ) {
      const count = fs.writeSync(file, content, at, end - at, at - start);
      if (count === 0) throw { code: "EIO", message: "a write wrote 0 bytes" };
      at += count;
    }
  },
  setAttributes({ file, result }, { permissions, modifiedAtMs }) {
    // See toUnixTime().
    const microseconds = Math.round(modifiedAtMs * 1000);
    const time = String((microseconds + Math.sign(microseconds) / 2) / 1e6);
    try {
      fs.fchmodSync(file, permissions & 0o777);
      fs.futimesSync(file, Date.now() / 1000, time);
    } catch (error) {
      result.attributesError = describe(error);
    }
  },
  sync: ({ file }) =>
    new Promise((done, fail) => fs.fsync(file, (error) => (error ? fail(error) : done()))),
};

function runStep(job, state, step) {
  const startedAt = performance.now();
  if (startedAt - reportedAt > progressIntervalMs) {
    reportedAt = startedAt;
    parentPort.postMessage(null);
  }
  try {
    return steps[step[0]](state, step[1], step[2], step[3]);
  } finally {
    if (performance.now() - startedAt > slowStepMs) job.slowSteps++;
  }
}

async function drain(job) {
  while (job.results.length < job.sequences.length) {
    const sequence = job.sequences[job.results.length];
    const state = { file: -1, content: job.content, result: {} };
    job.results.push(state.result);
    try {
      for (const step of sequence) {
        const waiting = runStep(job, state, step);
        if (waiting !== undefined) await waiting;
      }
    } catch (error) {
      state.result.error = describe(error);
    }
    try {
      if (state.file !== -1) fs.closeSync(state.file);
    } catch (error) {
      state.result.error ??= describe(error);
    }
  }
}

parentPort.on("message", async ({ id, sequences, content }) => {
  const job = { sequences: JSON.parse(sequences), content, results: [], slowSteps: 0 };
  await Promise.all(Array.from({ length: concurrency }, () => drain(job)));
  const isSlow = job.slowSteps >= job.sequences.length;
  const reply = { id, results: JSON.stringify(job.results), content, isSlow };
  parentPort.postMessage(reply, [content.buffer]);
});
parentPort.postMessage(null);
`;
