import { createNode, keyValueStore, type Node } from "@octopii/core";
import type { OfferHandler } from "@octopii/shipping-lane";
import { type Command, Option } from "commander";
import type { CommandContext, Io } from "../command.js";
import { CredentialsWatch } from "../config/credentials-watch.js";
import { readNodeConfig } from "../config/node-config.js";
import { type NodeMessage, supervisedVariable } from "../dev/node-process.js";
import { describeError } from "../errors.js";
import { logInbox, openInbox } from "../lane/inbox.js";
import { jsonLine, type LogLevel, lineLogger, logLevels, textLine } from "../log.js";
import { sameWishMs } from "../same-wish.js";

const help = `
The node runs until SIGTERM or Ctrl-C.

The configuration requires "cluster", "id", "directory", "members" (a list of
{ "id", "address" }), and the paths "certificate", "privateKey" and
"authorities", relative to the file. It may also set "listenAddress",
"transport" ("quic" or "tcp") and any other node option. When the certificate
files change, the node loads them without a restart.

To join a running cluster, list only the new node in "members" and set "join" to
the HOST:PORT of any member.

Examples:
  octopii node --config /etc/octopii/node-1.json
  octopii node --config node-1.json --inbox /var/lib/octopii/inbox

Exit codes: 0 stopped on request; 1 stopped after a fatal error; 2 did not start
because of invalid input, and changed nothing on disk.`;

/** Why the node stopped. */
type Ending = { readonly by: "request" } | { readonly by: "failure"; readonly error: unknown };

interface NodeCommandOptions {
  readonly config: string;
  readonly inbox?: string;
  readonly logLevel: LogLevel;
  readonly json?: true;
}

export function addNodeCommand(program: Command, context: CommandContext): void {
  program
    .command("node")
    .description("Run one node of a replicated key-value store")
    .requiredOption("--config <file>", "node configuration, a JSON object")
    .option("--inbox <dir>", "where to store files sent to this node (default: reject them)")
    .addOption(new Option("--log-level <level>", "log level").choices(logLevels).default("info"))
    .option("--json", "log one JSON object per line")
    .addHelpText("after", help)
    .action(async (options: NodeCommandOptions) => {
      context.exitCode = await runNode(options, context.io);
    });
}

async function runNode(
  { config: configPath, inbox, logLevel: level, json }: NodeCommandOptions,
  io: Io,
): Promise<number> {
  const options = readNodeConfig(configPath);
  const logger = lineLogger((line) => io.stderr.write(line), level, json ? jsonLine : textLine);
  const onOffer: OfferHandler =
    inbox === undefined
      ? (offer) => offer.refuse("this node has no inbox; start it with --inbox DIR.")
      : await openInbox(inbox, { replace: false, maxBytes: null }, (news) =>
          logInbox(logger, news),
        );
  const life = new Life();
  const node = createNode(options, {
    stateMachine: keyValueStore(),
    logger,
    onOffer,
    onEvent: (event) => {
      if (event.type === "stopped") life.end({ by: "failure", error: event.error });
    },
  });
  let watch: CredentialsWatch | null = null;
  try {
    await startUnlessEnded(node, life);
    if (!life.isOver && options.credentials !== undefined)
      watch = new CredentialsWatch(configPath, options.credentials, node, logger);
    if (!life.isOver) {
      const { address } = node.status();
      logger.info(
        { node: options.id, cluster: options.cluster, address, directory: options.directory },
        "The node takes part.",
      );
      process.send?.({ type: "started" } satisfies NodeMessage);
    }
    const ending = await life.over;
    if (ending.by === "failure")
      io.stderr.write(`octopii: Node ${options.id} has stopped: ${describeError(ending.error)}\n`);
    await node.close();
    if (ending.by === "request") logger.info({ node: options.id }, "The node closed.");
    return ending.by === "request" ? 0 : 1;
  } finally {
    watch?.close();
    life.release();
  }
}

/** Who asked for the end during a start does not care whether the start came to a good one. */
async function startUnlessEnded(node: Node, life: Life): Promise<void> {
  try {
    await node.start();
  } catch (error) {
    if (!life.isOver) throw error;
  }
}

/**
 * Listens for what ends a node: a signal, the loss of the process that supervises it, or the node's
 * own stop.
 */
class Life {
  readonly over: Promise<Ending>;
  #resolve: (ending: Ending) => void = () => undefined;
  #isOver = false;
  #askedAt: number | null = null;
  /**
   * `octopii dev` sends SIGTERM when it wants us to end; what a terminal sends goes to us both, and
   * is its business.
   */
  readonly #supervised: boolean = process.env[supervisedVariable] === "1";

  constructor() {
    this.over = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    process.on("SIGTERM", this.#onSignal);
    process.on("SIGINT", this.#onInterrupt);
    process.on("SIGHUP", this.#onInterrupt);
    process.on("disconnect", this.#onDisconnect);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  end(ending: Ending): void {
    this.#isOver = true;
    this.#resolve(ending);
  }

  release(): void {
    process.off("SIGTERM", this.#onSignal);
    process.off("SIGINT", this.#onInterrupt);
    process.off("SIGHUP", this.#onInterrupt);
    process.off("disconnect", this.#onDisconnect);
    if (process.connected) process.disconnect();
  }

  readonly #onSignal = (): void => {
    const now = performance.now();
    this.#askedAt ??= now;
    // Whoever asks twice does not want to wait. The log can take it.
    if (now - this.#askedAt > sameWishMs) process.exit(1);
    this.end({ by: "request" });
  };

  readonly #onInterrupt = (): void => {
    if (!this.#supervised) this.#onSignal();
  };

  readonly #onDisconnect = (): void => this.end({ by: "request" });
}
