import { ApplyWindow } from "./apply-window.ts";
import type { CoreDriver } from "./core-driver.ts";
import { type Envelope, storageApply } from "./envelope.ts";
import type { Entry, Index } from "./raft.ts";
import type { StateMachine } from "./state-machine.ts";

/** Passes committed entries to the state machine, with the same batching and timing as etcd. */
export class Applier {
  readonly #driver: CoreDriver;
  readonly #machine: StateMachine;
  readonly #isAsync: boolean;
  readonly #window: ApplyWindow;

  constructor(driver: CoreDriver, machine: StateMachine, isAsync: boolean, maxBytes: number) {
    this.#driver = driver;
    this.#machine = machine;
    this.#isAsync = isAsync;
    this.#window = new ApplyWindow(maxBytes);
  }

  /** The entries that can be applied now. */
  get applicable(): Entry[] {
    const { log, applyingIndex } = this.#driver.view;
    if (this.#window.isPaused || log.snapshot !== null) return [];
    const to = this.#applicableIndex;
    const entries = to > applyingIndex ? log.slice(applyingIndex + 1, to) : [];
    return entries.slice(0, this.#window.count(entries));
  }

  /** With synchronous storage, committed entries are stored and applied in the same Ready. */
  get #applicableIndex(): Index {
    const { commitIndex, log } = this.#driver.view;
    return this.#isAsync ? Math.min(commitIndex, log.offset - 1) : commitIndex;
  }

  /** Marks `entries` as being applied. @returns the request for the apply thread, if any. */
  begin(entries: readonly Entry[]): Envelope[] {
    const last = entries[entries.length - 1];
    if (last === undefined) return [];
    const bytes = this.#window.reserve(entries, this.#applicableIndex);
    this.#driver.view.applyingIndex = last.index;
    return [storageApply(this.#driver.view.id, entries, last.index, bytes)];
  }

  /**
   * Applies entries. Membership changes take effect immediately. @param sequence - the write that
   * contains the entries, if the core is still waiting for it.
   */
  apply(entries: readonly Entry[], sequence: number): void {
    for (const entry of entries) {
      if (entry.kind === "configuration" || entry.kind === "bootstrap")
        this.#applyConfigurationEntry(entry.index, sequence);
      this.#machine.apply(entry, this.#driver.view.configuration);
    }
  }

  #applyConfigurationEntry(index: Index, sequence: number): void {
    if (this.#driver.status.durableIndex < index) this.#driver.reportDurable(sequence);
    this.#driver.applyThrough(index - 1);
    this.#offerSnapshot();
    this.#driver.applyThrough(index);
  }

  /** Handles the apply thread's response. @param bytes - the size of the applied entries. */
  confirm(index: Index, bytes: number): void {
    const { view } = this.#driver;
    this.#window.release(bytes);
    view.appliedIndex = Math.max(index, view.appliedIndex);
    this.#driver.applyThrough(index);
    this.#offerSnapshot();
  }

  /** Records that the state machine has restored a snapshot from another node. */
  reportRestored(index: Index): void {
    const { view } = this.#driver;
    view.appliedIndex = index;
    view.applyingIndex = index;
    this.#driver.reportRestored(index);
  }

  /** Offers the state at the core's applied index as a snapshot for followers. */
  #offerSnapshot(): void {
    const snapshot = this.#machine.at(this.#driver.status.appliedIndex);
    if (snapshot !== undefined) this.#driver.step({ snapshot });
  }
}
