import cluster from "node:cluster";

/** Whether this process is a worker of `node:cluster`, as in pm2's cluster mode. */
export const isClusterWorker = (): boolean => cluster.isWorker;
