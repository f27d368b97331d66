import type { NodeId } from "@octopii/interfaces";
import type { ProposalResult } from "../../core/input-output.js";
import type { ForwardProposals, ForwardRejection } from "../../messages.js";
import type { Index, Term } from "../../types.js";
import type { FairShares } from "./fair-shares.js";
import { TakenRequests } from "./taken-requests.js";

/** Whose share this node's own callers take. */
const ourselves: NodeId = 0;
const nothing: readonly never[] = [];

/** What a judge says of one part of a submission. */
export interface PartResult {
  readonly count: number;
  readonly firstIndex: Index;
  readonly term: Term;
  readonly rejection: ForwardRejection | null;
}

/** What of a member's batch the core is to judge. */
interface WaitingBatch extends Pick<ForwardProposals, "from" | "requestId" | "commands"> {
  /** A command that is too large followed, and whatever stood behind it. */
  readonly isCut: boolean;
}

/** Commands that other members forwarded to this node, until the core has judged them together with our own. */
export class ForwardedBatches {
  readonly #maxCommands: number;
  readonly #maxBytes: number;
  readonly #maxEntryBytes: number;
  readonly #shares: FairShares;
  readonly #taken = new TakenRequests();
  #batches: WaitingBatch[] = [];
  #count = 0;
  #bytes = 0;
  #submitted: readonly {
    readonly batch: WaitingBatch;
    readonly admitted: readonly Uint8Array[];
  }[] = nothing;
  /** What was admitted of our own {@link #ownCount} commands. */
  #own: readonly Uint8Array[] = nothing;
  #ownCount = 0;

  constructor(maxCommands: number, maxBytes: number, maxEntryBytes: number, shares: FairShares) {
    this.#shares = shares;
    this.#maxCommands = maxCommands;
    this.#maxBytes = maxBytes;
    this.#maxEntryBytes = maxEntryBytes;
  }

  /** How many commands wait. */
  get count(): number {
    return this.#count;
  }

  /** Whether it was taken, or refused, before: the network may repeat a message, and what it asks for must not happen twice. */
  isRepeated({ from, requestId }: ForwardProposals): boolean {
    return this.#taken.isRepeated(from, requestId);
  }

  /**
   * Takes the commands of a batch, up to the first that is too large: given to the core, that one would take all behind it down, other members'
   * too. @returns why nothing of it was taken; null if something was.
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

  /** Whether there is a submission that {@link judged} has not followed yet, be it one of which nothing was admitted. */
  get isJudging(): boolean {
    return this.#ownCount > 0 || this.#submitted.length > 0;
  }

  /** All commands that their members' shares admit, after our `own`. */
  submit(own: readonly Uint8Array[]): readonly Uint8Array[] {
    this.#ownCount = own.length;
    this.#own = this.#shares.admit(ourselves, own);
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

  /** How many commands of the submission were not admitted, and never come to the core's ears. */
  get withheldCount(): number {
    let count = this.#ownCount - this.#own.length;
    for (const { batch, admitted } of this.#submitted)
      count += batch.commands.length - admitted.length;
    return count;
  }

  /** Splits the result of a submission: an answer for each batch, and what is ours. */
  judged(
    result: ProposalResult,
    answer: (to: NodeId, requestId: number, part: PartResult) => void,
  ): PartResult {
    let offset = this.#own.length;
    for (const { batch, admitted } of this.#submitted) {
      const part = this.#partOf(result, offset, batch.from, admitted, batch.commands.length);
      answer(
        batch.from,
        batch.requestId,
        batch.isCut && part.rejection === null ? { ...part, rejection: "entryTooLarge" } : part,
      );
      offset += admitted.length;
    }
    const own = this.#partOf(result, 0, ourselves, this.#own, this.#ownCount);
    this.#submitted = nothing;
    this.#own = nothing;
    this.#ownCount = 0;
    return own;
  }

  /** What `result` says of a member's `wanted` commands, of which those `admitted` stood from position `offset` on. */
  #partOf(
    result: ProposalResult,
    offset: number,
    member: NodeId,
    admitted: readonly Uint8Array[],
    wanted: number,
  ): PartResult {
    const count = Math.max(0, Math.min(admitted.length, result.count - offset));
    const firstIndex = result.firstIndex + offset;
    const rejection = count < wanted ? (result.rejection ?? "tooManyUncommittedBytes") : null;
    this.#shares.judged(member, admitted, count, firstIndex);
    if (rejection === "tooManyUncommittedBytes") this.#shares.ranShort(member);
    return { count, firstIndex, term: result.term, rejection };
  }
}

/** Nothing of it was taken. */
export function refused(rejection: ForwardRejection): PartResult {
  return { count: 0, firstIndex: 0, term: 0, rejection };
}
