export { isDirectoryLocked } from "./file-system/directory-lock.js";
export type { FileJob, FileStep, StepResult } from "./file-system/file-steps.js";
export { DirectLogFiles, type LogFiles, type LogStep } from "./file-system/log-files.js";
export { startLogThread } from "./file-system/log-thread.js";
export {
  rename,
  renameSync,
  rm,
  rmSync,
  tryRemoveSync,
  unlinkSync,
} from "./file-system/retry-while-busy.js";
export { withShortPath } from "./file-system/short-path.js";
export { syncHandle } from "./file-system/sync-handle.js";
export {
  anchorPath,
  blockingFileSystem,
  isRealFileSystem,
  nodeFileSystem,
  resolvePath,
} from "./file-system.js";
export { isClusterWorker } from "./is-cluster-worker.js";
export {
  createLineLogger,
  jsonLine,
  type LogLevel,
  logLevels,
  readLogSettings,
} from "./line-logger.js";
export { selectEvicted } from "./listeners/admit-connection.js";
export { HandshakeQueue } from "./listeners/handshake-queue.js";
export { createHttpServer, httpLimits, readBody } from "./listeners/http-server.js";
export { QueuedSocket, type RawSocket } from "./listeners/queued-socket.js";
export { systemMeasureMemory } from "./memory.js";
export { onExit } from "./on-exit.js";
export { systemRandom } from "./random.js";
export { systemHostName, systemResolveHost } from "./resolve-host.js";
export { runFileJob } from "./run-file-job.js";
export { backgroundScheduler, systemClock, systemScheduler } from "./scheduler.js";
export { admitLogLine, createDefaultLogger, createStdoutLogger, printToStderr } from "./stderr.js";
