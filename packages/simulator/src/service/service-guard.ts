import { isRejection, type Replicated, type StateMachine } from "@octopii/core";
import { isCertainFailure } from "../cluster/calls.js";
import { CommandLedger, textOf } from "../oracles/command-ledger.js";
import { OracleViolation, stackOf } from "../oracles/violation.js";
import { guardedMachine } from "./guarded-machine.js";

/** Watches a service of which nothing is known, from both sides: what clients propose and are told, and what state machines do. */
export class ServiceGuard {
  /** Whether a state machine has applied a command without refusing it, whatever its client heard. */
  hasAccepted = false;
  readonly #commands = new CommandLedger();
  /** Calls that are under way and do not wait for their node, each with its name. */
  readonly #busy = new Map<object, string>();
  readonly #record: (violation: OracleViolation) => void;
  readonly #acknowledged: (index: number) => void;

  /** @param acknowledged - told of each entry whose result a client got. */
  constructor(record: (violation: OracleViolation) => void, acknowledged: (index: number) => void) {
    this.#record = record;
    this.#acknowledged = acknowledged;
  }

  machine(id: number, machine: StateMachine): StateMachine {
    return guardedMachine(machine, {
      applied: (index, command, result, isRefusal) => {
        this.hasAccepted ||= !isRefusal;
        this.#judge(() => this.#commands.applied(id, index, command, result));
      },
      threw: (method, error) =>
        this.#record(
          new OracleViolation("state machine", `${method} failed on node ${id}: ${stackOf(error)}`),
        ),
      busy: (call, isBusy) =>
        void (isBusy
          ? this.#busy.set(call, `${call.method} on node ${id}`)
          : this.#busy.delete(call)),
    });
  }

  cluster(cluster: Replicated): Replicated {
    return {
      query: (request, options) => cluster.query(request, options),
      propose: async (bytes, options) => {
        const command = textOf(bytes);
        this.#commands.proposed(command);
        try {
          const result = await cluster.propose(bytes, options);
          this.#judge(() => this.#acknowledged(this.#commands.answered(command, textOf(result))));
          return result;
        } catch (error) {
          if (!isRejection(error) && isCertainFailure(error))
            this.#judge(() => this.#commands.failed(command));
          throw error;
        }
      },
    };
  }

  /** For between two events, when no promise job is left: whoever is still busy waits for something that the seed does not decide. */
  checkIdle(): void {
    if (this.#busy.size === 0) return;
    const [call] = this.#busy.values();
    const what =
      "waits for something outside of the simulation, such as a timer, a file, a stream of Node.js or zlib";
    this.#record(
      new OracleViolation(
        "real time",
        `${call} ${what}, while virtual time runs on; give it a synchronous stand-in here`,
      ),
    );
  }

  #judge(look: () => void): void {
    try {
      look();
    } catch (error) {
      if (!(error instanceof OracleViolation)) throw error;
      this.#record(error);
    }
  }
}
