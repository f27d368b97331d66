import type { Command } from "commander";

interface LazyCommand {
  readonly description: string;
  /** Imports the function that adds the command. */
  load(): Promise<(program: Command) => void>;
}

/** In the order in which the help lists them. */
const commands: Readonly<Record<string, LazyCommand>> = {
  dev: {
    description: "Run a development cluster on this machine",
    load: async () => (await import("./dev/dev-command.ts")).addDevCommand,
  },
  node: {
    description: "Run one node of a replicated store of keys, leases and locks",
    load: async () => (await import("./node/node-command.ts")).addNodeCommand,
  },
  status: {
    description: "Show the status of each node in a cluster",
    load: async () => (await import("./status/status-command.ts")).addStatusCommand,
  },
  data: {
    description: "Read and change a store's tables, or export a typed machine",
    load: async () => (await import("./data/data-command.ts")).addDataCommand,
  },
  schema: {
    description: "Check a definition before deploying it",
    load: async () => (await import("./schema/schema-command.ts")).addSchemaCommand,
  },
  call: {
    description: "Run a command or a query of a store or typed machine",
    load: async () => (await import("./data/call-command.ts")).addCallCommand,
  },
  jobs: {
    description: "Inspect, retry, cancel and pause jobs",
    load: async () => (await import("./jobs/jobs-command.ts")).addJobsCommand,
  },
  timers: {
    description: "Inspect, run, cancel and pause timers",
    load: async () => (await import("./jobs/timers-command.ts")).addTimersCommand,
  },
  files: {
    description: "Store and read the replicated files of a cluster",
    load: async () => (await import("./files/files-command.ts")).addFilesCommand,
  },
  dashboard: {
    description: "Browse a cluster and its data in a web browser",
    load: async () => (await import("./dashboard/dashboard-command.ts")).addDashboardCommand,
  },
  members: {
    description: "List and change the members of a cluster",
    load: async () => (await import("./cluster/members-command.ts")).addMembersCommand,
  },
  transfer: {
    description: "Transfer leadership to another node",
    load: async () => (await import("./cluster/transfer-command.ts")).addTransferCommand,
  },
  snapshot: {
    description: "Take snapshots now and compact the logs",
    load: async () => (await import("./cluster/snapshot-command.ts")).addSnapshotCommand,
  },
  backup: {
    description: "Write a backup of a running cluster, or list or verify one",
    load: async () => (await import("./backup/backup-command.ts")).addBackupCommand,
  },
  restore: {
    description: "Create a member of a new cluster from a backup",
    load: async () => (await import("./backup/restore-command.ts")).addRestoreCommand,
  },
  skip: {
    description: "Skip a log entry at which all state machines have halted",
    load: async () => (await import("./cluster/skip-command.ts")).addSkipCommand,
  },
  "reset-time": {
    description: "Set the store's time back to the clocks of the voters",
    load: async () => (await import("./cluster/reset-time-command.ts")).addResetTimeCommand,
  },
  recover: {
    description: "Rebuild a cluster from one node after losing the quorum",
    load: async () => (await import("./backup/recover-command.ts")).addRecoverCommand,
  },
  kv: {
    description: "Read and write the key-value store of a cluster",
    load: async () => (await import("./coordination/kv-command.ts")).addKvCommand,
  },
  lock: {
    description: "Run a command while holding a cluster-wide lock",
    load: async () => (await import("./coordination/lock-command.ts")).addLockCommand,
  },
  send: {
    description: "Send files or directories to a receiver",
    load: async () => (await import("./lane/send-command.ts")).addSendCommand,
  },
  receive: {
    description: "Receive files into a directory",
    load: async () => (await import("./lane/receive-command.ts")).addReceiveCommand,
  },
  certs: {
    description: "Create, rotate, revoke and inspect certificates",
    load: async () => (await import("./certs/certs-command.ts")).addCertsCommand,
  },
  wal: {
    description: "Inspect and repair a write-ahead log",
    load: async () => (await import("./wal/wal-command.ts")).addWalCommand,
  },
};

/**
 * Adds all commands, but imports only the one that `args` name, which shortens the start and saves
 * a node's memory. The help and the suggestions need only the others' names and descriptions.
 */
export async function addCommands(program: Command, args: readonly string[]): Promise<void> {
  // The root has no option with a value, so no other command can run, also after "help" or "--".
  const named = args.find((argument) => Object.hasOwn(commands, argument));
  for (const [name, { description, load }] of Object.entries(commands)) {
    if (name === named) {
      const addCommand = await load();
      addCommand(program);
    } else {
      program.command(name);
    }
    program.commands.at(-1)?.description(description);
  }
}
