export { isDirectoryLocked } from "./file-system/directory-lock.ts";
export type { FileJob, FileStep, StepResult } from "./file-system/file-steps.ts";
export { DirectLogFiles, type LogFiles, type LogStep } from "./file-system/log-files.ts";
export { startLogThread } from "./file-system/log-thread.ts";
export {
  rename,
  renameSync,
  rm,
  rmSync,
  tryRemoveSync,
  unlinkSync,
} from "./file-system/retry-while-busy.ts";
export { withShortPath } from "./file-system/short-path.ts";
export { syncHandle } from "./file-system/sync-handle.ts";
export {
  anchorPath,
  blockingFileSystem,
  isRealFileSystem,
  nodeFileSystem,
  resolvePath,
} from "./file-system.ts";
export { isClusterWorker } from "./is-cluster-worker.ts";
export {
  createLineLogger,
  jsonLine,
  type LogLevel,
  logLevels,
  readLogSettings,
} from "./line-logger.ts";
export { selectEvicted } from "./listeners/admit-connection.ts";
export { HandshakeQueue } from "./listeners/handshake-queue.ts";
export { createHttpServer, httpLimits, readBody } from "./listeners/http-server.ts";
export { QueuedSocket, type RawSocket } from "./listeners/queued-socket.ts";
export { systemMeasureMemory } from "./memory.ts";
export { onExit } from "./on-exit.ts";
export { ProcessHold } from "./process-hold.ts";
export { systemRandom } from "./random.ts";
export { systemHostName, systemResolveHost } from "./resolve-host.ts";
export { runFileJob } from "./run-file-job.ts";
export { backgroundScheduler, systemClock, systemScheduler } from "./scheduler.ts";
export { admitLogLine, createDefaultLogger, createStdoutLogger, printToStderr } from "./stderr.ts";
