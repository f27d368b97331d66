import { frameHeaderBytes, recordHeaderBytes } from "../format/format.ts";
import type { LogContext } from "../log-context.ts";
import type { TopicIndex } from "../state/topic-index.ts";
import type { WalrusEntry } from "../types.ts";
import type { AppendAdmission } from "../write/append-admission.ts";
import type { DiskBudget } from "../write/disk-budget.ts";

/** How much one step reads and writes, over all topics. Small enough not to delay appends. */
export const stepBytes: number = 1024 * 1024;
const stepEntries = 4096;

export interface RewriterDependencies extends LogContext {
  readonly admission: AppendAdmission;
  readonly budget: DiskBudget;
}

/**
 * Copies live entries to the end of the log, so that their old segment can be removed.
 *
 * A copy supersedes whichever entry has its index. If a back truncation replaced an entry while it
 * was being read, the copy would bring the old payload back. Each read is therefore watched for
 * truncations, and the entries at or above one are left out; see `PendingTruncations`.
 */
export class Rewriter {
  readonly #context: RewriterDependencies;

  constructor(context: RewriterDependencies) {
    this.#context = context;
  }

  /**
   * Moves the live entries of a segment and returns their count. Rejects if one is unreadable, in
   * which case the segment must stay.
   */
  async rewrite(segment: number): Promise<number> {
    let moved = 0;
    for (let step = await this.#pass(segment); step > 0; step = await this.#pass(segment))
      moved += step;
    return moved;
  }

  /**
   * Moves one batch of each topic that is live in the segment. Topics share a step, so that many
   * small topics need only one fsync.
   */
  async #pass(segment: number): Promise<number> {
    const { state, budget, getLogState } = this.#context;
    let moved = 0;
    let step = new Step();
    try {
      for (const topic of state.topics()) {
        const run = topic.firstRunIn(segment);
        if (run === undefined) continue;
        // A rewrite adds bytes before it frees any. If appends push an evicting log far over its
        // limit meanwhile, the rewrite stops, so that the reclaimer can evict instead.
        if (getLogState() !== "open" || budget.isFarOverLimit) break;
        moved += await this.#gather(topic, run.first, run.next, step);
        if (step.bytes < stepBytes) continue;
        await this.#finish(step);
        step = new Step();
      }
    } finally {
      await this.#finish(step);
    }
    return moved;
  }

  /**
   * Adds entries starting at `first` to a step. Returns 0 if that entry has a pending truncation.
   */
  async #gather(topic: TopicIndex, first: number, next: number, step: Step): Promise<number> {
    const { admission, reader } = this.#context;
    const { truncations: cuts } = admission;
    // An admitted but unapplied truncation may remove the entries.
    if (cuts.lowest(topic.name) <= first || (admission.bounds(topic.name)?.first ?? 0) > first)
      return 0;
    const limits = { maxEntries: Math.min(next - first, stepEntries), maxBytes: stepBytes };
    const watch = cuts.watch(topic.name);
    try {
      const entries = (await reader.read(topic.name, first, limits)).filter(
        ({ index }) => index < watch.lowest,
      );
      const done = admission.move(topic.name, entries);
      if (done === null) return 0;
      step.add(done, entries);
      return entries.length;
    } finally {
      watch.end();
    }
  }

  async #finish({ waits }: Step): Promise<void> {
    if (waits.length === 0) return;
    this.#context.wakeWriter();
    await Promise.all(waits);
    // Every rewrite needs this frame header again. Counting it as dead could cause endless
    // rewriting.
    const { segments } = this.#context.state;
    segments.countOverhead(segments.last, frameHeaderBytes);
  }
}

/** Entries that are written together, with the promises of their writes. */
class Step {
  bytes = 0;
  readonly waits: Promise<void>[] = [];

  add(done: Promise<void>, entries: readonly WalrusEntry[]): void {
    // Another write may poison the log before this promise is awaited.
    done.catch(() => undefined);
    this.waits.push(done);
    for (const { payload } of entries) this.bytes += recordHeaderBytes + payload.length;
  }
}
