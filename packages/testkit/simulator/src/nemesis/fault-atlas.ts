import type { Fleet } from "../cluster/fleet.ts";
import type { SimulatedMember } from "../cluster/simulated-member.ts";

/**
 * Tracks the members whose logs are lost or corrupt. It limits them to a minority of the initial
 * members, so that a quorum of disks stays intact. Source: TigerBeetle's fault atlas.
 */
export class FaultAtlas {
  readonly #initialSize: number;
  readonly #fleet: Pick<Fleet, "isBootstrapped">;
  readonly #lost = new Set<number>();
  readonly #damaged = new Set<number>();
  /** Members that a repairable fault is using. Other faults must leave their disks alone. */
  readonly reserved: Set<SimulatedMember> = new Set();

  /** @param initialSize - the number of initial members, whose IDs start at 1. */
  constructor(initialSize: number, fleet: Pick<Fleet, "isBootstrapped">) {
    this.#fleet = fleet;
    this.#initialSize = initialSize;
  }

  get lost(): ReadonlySet<number> {
    return this.#lost;
  }

  has({ id }: SimulatedMember): boolean {
    return this.#lost.has(id);
  }

  /**
   * Whether the cluster can afford to lose this member's data. Members that are out of service are
   * excluded, because a check may be watching their disk for changes.
   */
  mayLoseData(member: SimulatedMember): boolean {
    const most = Math.floor((this.#initialSize - 1) / 2);
    return (
      this.#fleet.isBootstrapped &&
      member.id <= this.#initialSize &&
      member.outOfService === null &&
      !this.has(member) &&
      !this.reserved.has(member) &&
      new Set([...this.#lost, ...this.#damaged, member.id]).size <= most
    );
  }

  /**
   * Records a repairable loss. The member counts towards the minority for the rest of the run,
   * because a crash can return it to the recovering state.
   */
  markDamaged(member: SimulatedMember): void {
    this.#damaged.add(member.id);
    member.wasDamaged = true;
  }

  /**
   * Permanently marks a member's data as lost. Its current node may keep running. Any later start
   * on this disk is a `BadDiskCheck`.
   */
  markLost(member: SimulatedMember): void {
    this.#lost.add(member.id);
    member.outOfService ??= "dataLost";
  }
}
