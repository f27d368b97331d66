import type { NodeId } from "@octopii/interfaces";
import type { ProposalResult } from "../../core/input-output.js";
import type { ForwardProposals, ForwardRejection } from "../../messages.js";
import type { Index, Term } from "../../types.js";
import type { FairShares } from "./fair-shares.js";
import { RequestDeduplicator } from "./request-deduplicator.js";

/** The share key of this node's own callers. */
const localNode: NodeId = 0;
const nothing: readonly never[] = [];

/** The core's result for one member's part of a submission. */
export interface PartResult {
  readonly count: number;
  readonly firstIndex: Index;
  readonly term: Term;
  readonly rejection: ForwardRejection | null;
}

/** The part of a forwarded batch that will be submitted to the core. */
interface WaitingBatch extends Pick<ForwardProposals, "from" | "requestId" | "commands"> {
  /** The batch was cut off at an oversized command. */
  readonly isCut: boolean;
}

/**
 * Holds commands forwarded by other members and submits them to the core together with local ones.
 */
export class ForwardedBatches {
  readonly #maxCommands: number;
  readonly #maxBytes: number;
  readonly #maxEntryBytes: number;
  readonly #shares: FairShares;
  readonly #deduplicator = new RequestDeduplicator();
  #batches: WaitingBatch[] = [];
  #count = 0;
  #bytes = 0;
  #submitted: readonly {
    readonly batch: WaitingBatch;
    readonly admitted: readonly Uint8Array[];
  }[] = nothing;
  /** The admitted part of the {@link #ownCount} local commands. */
  #own: readonly Uint8Array[] = nothing;
  #ownCount = 0;

  constructor(maxCommands: number, maxBytes: number, maxEntryBytes: number, shares: FairShares) {
    this.#shares = shares;
    this.#maxCommands = maxCommands;
    this.#maxBytes = maxBytes;
    this.#maxEntryBytes = maxEntryBytes;
  }

  /** The number of waiting commands. */
  get count(): number {
    return this.#count;
  }

  /**
   * Whether the request was seen before. The network may duplicate messages, and commands must not
   * be appended twice.
   */
  isRepeated({ from, requestId }: ForwardProposals): boolean {
    return this.#deduplicator.isRepeated(from, requestId);
  }

  /**
   * Accepts a batch up to its first oversized command, which would make the core reject all later
   * commands, including those of other members.
   * @returns the reason if the whole batch was rejected, otherwise null.
   */
  add({ from, requestId, commands: all }: ForwardProposals): ForwardRejection | null {
    const tooLarge = all.findIndex(({ length }) => length > this.#maxEntryBytes);
    if (tooLarge === 0) return "entryTooLarge";
    const commands = tooLarge < 0 ? all : all.slice(0, tooLarge);
    let bytes = 0;
    for (const command of commands) bytes += command.length;
    const isTooMuch =
      this.#count + commands.length > this.#maxCommands || this.#bytes + bytes > this.#maxBytes;
    if (isTooMuch && this.#count > 0) return "busy";
    this.#batches.push({ from, requestId, commands, isCut: tooLarge > 0 });
    this.#count += commands.length;
    this.#bytes += bytes;
    return null;
  }

  /** Whether a submission awaits {@link handleResult}, even one with nothing admitted. */
  get hasSubmission(): boolean {
    return this.#ownCount > 0 || this.#submitted.length > 0;
  }

  /** Returns the local commands followed by the forwarded ones, limited by each member's share. */
  submit(own: readonly Uint8Array[]): readonly Uint8Array[] {
    this.#ownCount = own.length;
    this.#own = this.#shares.admit(localNode, own);
    if (this.#batches.length === 0) return this.#own;
    this.#submitted = this.#batches.map((batch) => ({
      batch,
      admitted: this.#shares.admit(batch.from, batch.commands),
    }));
    this.#batches = [];
    this.#count = 0;
    this.#bytes = 0;
    return this.#own.concat(...this.#submitted.map(({ admitted }) => admitted));
  }

  /** The number of commands in the submission that were not admitted and never reach the core. */
  get withheldCount(): number {
    let count = this.#ownCount - this.#own.length;
    for (const { batch, admitted } of this.#submitted)
      count += batch.commands.length - admitted.length;
    return count;
  }

  /** Splits the core's result, responding to each forwarded batch and returning the local part. */
  handleResult(
    result: ProposalResult,
    respond: (to: NodeId, requestId: number, part: PartResult) => void,
  ): PartResult {
    let offset = this.#own.length;
    for (const { batch, admitted } of this.#submitted) {
      const part = this.#extractPart(result, offset, batch.from, admitted, batch.commands.length);
      respond(
        batch.from,
        batch.requestId,
        batch.isCut && part.rejection === null ? { ...part, rejection: "entryTooLarge" } : part,
      );
      offset += admitted.length;
    }
    const own = this.#extractPart(result, 0, localNode, this.#own, this.#ownCount);
    this.#submitted = nothing;
    this.#own = nothing;
    this.#ownCount = 0;
    return own;
  }

  /**
   * Extracts the result for a member's `wanted` commands, of which `admitted` were submitted at
   * `offset`.
   */
  #extractPart(
    result: ProposalResult,
    offset: number,
    member: NodeId,
    admitted: readonly Uint8Array[],
    wanted: number,
  ): PartResult {
    const count = Math.max(0, Math.min(admitted.length, result.count - offset));
    const firstIndex = result.firstIndex + offset;
    const rejection = count < wanted ? (result.rejection ?? "tooManyUncommittedBytes") : null;
    this.#shares.handleResult(member, admitted, count, firstIndex);
    if (rejection === "tooManyUncommittedBytes") this.#shares.recordRejection(member);
    return { count, firstIndex, term: result.term, rejection };
  }
}

/** The result for a batch that was rejected entirely. */
export function rejectBatch(rejection: ForwardRejection): PartResult {
  return { count: 0, firstIndex: 0, term: 0, rejection };
}
