import type { NodeId } from "@octopii/interfaces";

/** Repeats the type of `@octopii/machine-common`, which published declarations cannot import. */
interface Release {
  readonly version: number;
  readonly number: number;
}

/** How far the migrations of a replicated state have come. */
export interface StoredVersion {
  /** The last version whose migration is complete. */
  readonly version: number;
  /** Set while the state is partly migrated to the next version. */
  readonly cursor?: unknown;
  /** Whether a migration has committed a step, and no leader has served since. */
  readonly isMigrating?: boolean | undefined;
}

/** A voter's release, and the versions that it can migrate. */
export interface VoterCode extends Release {
  readonly id: NodeId;
  /** The oldest version from which the node has all migrations up to its own version. */
  readonly migratesFrom: number;
  /** Whether its last attempt to migrate has failed. */
  readonly hasFailed: boolean;
}

/** What a step of a migration gets from the {@link RolloutController}. */
export interface StepContext {
  /** Calls the synchronous part of the step with its time limit, and records how long it blocks. */
  measure<Result>(migrate: (limitMs: number) => Result): Result;
  /** Whether a majority still runs this version. For a step that can drop its result. */
  confirm(): Promise<boolean>;
}

/** A typed machine or a store, as the {@link RolloutController} sees it. */
export interface Rollout {
  readonly release: Release;
  /** See {@link VoterCode.migratesFrom}. */
  readonly migratesFrom: number;
  /** The version of the applied state. */
  readonly stored: StoredVersion;
  /** Whether all migrations commit in one step, so that a failure changes nothing. */
  readonly isAtomic?: boolean;
  /** Called once, when the node starts. */
  attach(controller: RolloutController): void;
  /** Runs the next step, if there is one, and keeps none of its changes. Throws if it fails. */
  tryStep(limitMs: number): void;
  /**
   * Commits one short slice of the work that must precede the next step, on the leader. It rejects
   * if the slice is merely to be repeated.
   * @returns Whether the step may run, or the error of a migration that has failed. Default: true.
   */
  prepareStep?(): Promise<boolean | Error>;
  /**
   * Commits the next step, on the leader. It rejects if the step is merely to be repeated.
   * @returns The error of a step that has failed, or null. If its `details.exceedsLimit` is true,
   *   its message quotes no data.
   */
  step(context: StepContext): Promise<Error | null>;
  /** Whether {@link tryStep} may run a migration now. A rejection means no. Default: true. */
  mayTry?(): Promise<boolean>;
  /** Whether {@link step} may run now. Default: true. */
  readonly mayStep?: boolean;
  /** Gets another voter's {@link RolloutController.report}. Default: through core's RPC method. */
  fetchReport?(voter: NodeId): Promise<VoterCode>;
  /** Returns and forgets the code of the last caller that was refused for needing newer code. */
  takeNewerCaller?(): Release | null;
  /** Returns another cause for the alarm `deployStuck`, or null. */
  describeObstacle?(): string | null;
}

/** Decides which release leads, and when the state is migrated. `ReleaseLeader` implements it. */
export interface RolloutController {
  readonly trial: {
    /** Whether this node's code can use the state, or migrate it. */
    readonly hasPassed: boolean;
    /** The error with which this node has failed to convert the current state, or null. */
    readonly error: Error | null;
  };
  /** This node's code, without waiting for a trial. */
  readonly code: VoterCode;
  /** Whether this node leads, and no voter can serve or migrate without an operator's help. */
  readonly isBlocked: boolean;
  /** Says why this leader's code cannot serve, with the remedy. */
  describeMismatch(): string;
  /** Returns {@link code} after the trial, if one is due. Rejects if the node is closing. */
  report(): Promise<VoterCode>;
  /** Takes the release that a member runs. */
  receive(member: NodeId, release: Release): void;
  /** On a leader, polls the voters, and then hands over or migrates if it should. Never rejects. */
  poll(): Promise<void>;
  /** Starts a {@link poll}, unless one is running or has just ended. */
  requestPoll(): void;
}
