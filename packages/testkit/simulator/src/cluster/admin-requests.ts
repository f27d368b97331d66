import { type Configuration, listMembers } from "@octopii/raft";
import type { RaftOracle } from "../oracles/raft-oracle.ts";
import type { SimulatedNode } from "./simulated-node.ts";

/** An admin request and its postcondition. */
export interface AdminRequest {
  /** The node that the request adds, if any. */
  readonly addedId?: number | undefined;
  send(node: SimulatedNode): Promise<unknown>;
  /**
   * Checks the postcondition.
   * @param result - the value that `send` resolved with.
   */
  tookEffect(result: unknown): boolean;
}

/** The machine that a request refers to. */
interface Machine {
  readonly id: number;
  readonly address: string;
}

/** Creates admin requests. The oracle is used only to check their postconditions. */
export class AdminRequests {
  readonly #oracle: RaftOracle;

  constructor(oracle: RaftOracle) {
    this.#oracle = oracle;
  }

  /** Also satisfied if the node was promoted to voter meanwhile. */
  addLearner({ id, address }: Machine): AdminRequest {
    return this.#change(
      (node) => node.addLearner(id, address),
      (configuration) => listMembers(configuration).includes(id),
      id,
    );
  }

  demote(id: number): AdminRequest {
    return this.#change(
      (node) => node.demote(id),
      ({ learners, learnersNext }) => learners.includes(id) || learnersNext.includes(id),
    );
  }

  addVoter({ id, address }: Machine): AdminRequest {
    return this.#change(
      (node) => node.addVoter(id, address),
      ({ voters }) => voters.includes(id),
      id,
    );
  }

  remove(id: number): AdminRequest {
    return this.#change(
      (node) => node.remove(id),
      (configuration) => !listMembers(configuration).includes(id),
    );
  }

  replace(old: number, { id, address }: Machine): AdminRequest {
    return this.#change(
      (node) => node.replaceMember(old, id, address),
      (configuration) =>
        configuration.voters.includes(id) && !listMembers(configuration).includes(old),
      id,
    );
  }

  /**
   * Satisfied if the target has led the requested node's term (it may lead already) or a later one.
   */
  transfer(id: number): AdminRequest {
    let requestTerm = 0;
    const send = (node: SimulatedNode): Promise<void> => {
      requestTerm = node.status().term;
      return node.transferLeadership(id);
    };
    return { send, tookEffect: () => this.#oracle.latestTermLedBy(id) >= requestTerm };
  }

  campaign(): AdminRequest {
    return {
      send: async (node) => node.campaign(),
      tookEffect: () => true,
    };
  }

  snapshot(): AdminRequest {
    return {
      send: (node) => node.snapshot(),
      tookEffect: (index) =>
        typeof index === "number" && index > 0 && index <= this.#oracle.committedIndex,
    };
  }

  /** Satisfied if the change took effect on any node, even if a later change has undone it. */
  #change(
    send: (node: SimulatedNode) => Promise<void>,
    isDone: (configuration: Configuration) => boolean,
    addedId?: number,
  ): AdminRequest {
    const since = this.#oracle.configuration.index;
    const tookEffect = (): boolean =>
      this.#oracle.configurationsSince(since).some(({ configuration }) => isDone(configuration));
    return { send, tookEffect, addedId };
  }
}
