import { isCoreError } from "@octopii/core";
import type { Scheduler, Timer } from "@octopii/interfaces";
import { type IncomingOffer, isLaneError } from "@octopii/shipping-lane";
import type { SeededRandom } from "@octopii/testing";
import type { RunContext } from "./fleet.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** Where members store received files. */
const inboxDirectory = "/inbox";
/** File sizes in bytes, from empty to several chunks. */
const sizes = [0, 100, 5_000, 20_000];

/** The dependencies of {@link Shipments}. */
export interface ShipmentDependencies extends RunContext {
  /** Whether the member's disk cannot be checked, because it lost data or a fault is using it. */
  isDiskExempt(member: SimulatedMember): boolean;
}

/** One file transfer. */
interface Shipment {
  readonly name: string;
  readonly content: Uint8Array;
  readonly sender: SimulatedMember;
  readonly receiver: SimulatedMember;
  /** Start time of the latest attempt. */
  startedAt: number;
  outcome: "open" | "done" | "failed" | "unknown";
}

/**
 * Sends files between members over the shipping lane. Checks that each file arrives completely or
 * not at all, and that this matches the outcome reported to the sender.
 */
export class Shipments {
  delivered = 0;
  readonly #deps: ShipmentDependencies;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  readonly #shipments = new Map<string, Shipment>();
  /**
   * Members whose fsync of the inbox's parent directory failed. A later fsync succeeds without
   * persisting the inbox, so files in it are not durable.
   */
  readonly #unsafe = new Set<number>();
  #timer: Timer | null = null;

  constructor(deps: ShipmentDependencies) {
    this.#deps = deps;
    this.#scheduler = deps.world.scheduler();
    this.#random = deps.world.random.fork("shipments");
  }

  start(): void {
    const { meanMsBetweenShipments } = this.#deps.plan;
    if (meanMsBetweenShipments === 0) return;
    this.#timer = this.#scheduler.setTimer(
      1 + this.#random.exponential(meanMsBetweenShipments),
      () => {
        this.#send();
        this.start();
      },
    );
  }

  /** Starts no further transfers. Transfers in flight finish. */
  stop(): void {
    this.#timer?.cancel();
  }

  /** Whether every transfer has an outcome, ignoring senders that crashed or paused meanwhile. */
  get isDone(): boolean {
    return [...this.#shipments.values()].every(
      ({ outcome, sender, startedAt }) => outcome !== "open" || !sender.undisturbedSince(startedAt),
    );
  }

  /** Accepts an offer. Most are saved to a file, the rest are received into memory. */
  async receive(id: number, offer: IncomingOffer): Promise<void> {
    const { fleet, violate } = this.#deps;
    const shipment = this.#shipments.get(offer.name);
    if (shipment === undefined)
      return violate("file transfer", `node ${id} was offered ${offer.name}, which no node sent`);
    if (isForMemory(shipment)) {
      const { data } = await offer.toMemory();
      if (Buffer.compare(data, shipment.content) !== 0)
        violate("file transfer", `node ${id} received ${offer.name} with different content`);
      return;
    }
    const fileSystem = fleet.find(id)?.process.fileSystem;
    await fileSystem?.makeDirectory(inboxDirectory);
    // The creator of a directory must sync its parent. The lane syncs only the contents.
    await fileSystem?.syncDirectory("/").catch((error: unknown) => {
      this.#unsafe.add(id);
      throw error;
    });
    await offer.saveTo(getInboxPath(shipment), { replace: true });
  }

  /** Checks that every received file is complete, and that failed transfers left no file. */
  check(): void {
    for (const shipment of this.#shipments.values()) this.#check(shipment);
  }

  #check(shipment: Shipment): void {
    const { receiver, outcome, name } = shipment;
    const found =
      isForMemory(shipment) || this.#deps.isDiskExempt(receiver)
        ? null
        : receiver.process.disk.readCached(getInboxPath(shipment));
    if (found === null) return;
    if (outcome === "failed")
      this.#deps.violate(
        "file transfer",
        `${receiver.host} has ${name}, although the transfer was reported as failed`,
      );
    this.#expectWhole(shipment, found);
  }

  #send(): void {
    // Sometimes retry a failed transfer, which resumes from the partial data that survived.
    const failed = [...this.#shipments.values()].filter(
      ({ outcome, sender, receiver }) => outcome === "failed" && sender.isUp && receiver.isUp,
    );
    if (failed.length > 0 && this.#random.pick([true, false]))
      return this.#attempt(this.#random.pick(failed));
    const able = this.#deps.fleet.members.filter(({ isUp }) => isUp);
    if (able.length < 2) return;
    const [sender, receiver] = this.#random.shuffle(able);
    if (sender === undefined || receiver === undefined || !sender.node?.shippingLane) return;
    // Sometimes exceed the per-connection limit, so that transfers are queued.
    for (let left = this.#random.chance(1, 8) ? 4 : 1; left > 0; left--)
      this.#sendNew(sender, receiver);
  }

  #sendNew(sender: SimulatedMember, receiver: SimulatedMember): void {
    const name = `shipment-${this.#shipments.size + 1}`;
    const content = this.#random.bytes(this.#random.pick(sizes));
    const shipment: Shipment = {
      name,
      content,
      sender,
      receiver,
      startedAt: this.#deps.world.now(),
      outcome: "open",
    };
    this.#shipments.set(name, shipment);
    this.#attempt(shipment);
  }

  #attempt(shipment: Shipment): void {
    const { name, content, sender, receiver } = shipment;
    const lane = sender.node?.shippingLane;
    if (lane === undefined) return;
    // Check now, before this attempt overwrites the result of the previous one.
    this.#check(shipment);
    shipment.startedAt = this.#deps.world.now();
    shipment.outcome = "open";
    lane.sendBytes(receiver.id, content, { name }).then(
      () => this.#done(shipment),
      (error: unknown) => {
        const hasOutcome = isLaneError(error) || isCoreError(error);
        shipment.outcome = hasOutcome && error.outcome === "failed" ? "failed" : "unknown";
      },
    );
  }

  /** Checks that a successful transfer would survive a power failure at the receiver. */
  #done(shipment: Shipment): void {
    const { receiver, name } = shipment;
    shipment.outcome = "done";
    this.delivered++;
    this.#deps.world.note(receiver.host, "shipment:done", name);
    if (isForMemory(shipment) || this.#deps.isDiskExempt(receiver) || this.#unsafe.has(receiver.id))
      return;
    const found = receiver.process.disk.readDurable(getInboxPath(shipment));
    if (found !== null) return this.#expectWhole(shipment, found);
    this.#deps.violate(
      "file transfer",
      `${name} is not durable on ${receiver.host}, although the transfer was reported as successful`,
    );
  }

  #expectWhole({ receiver, name, content }: Shipment, found: Uint8Array): void {
    if (Buffer.compare(found, content) === 0) return;
    this.#deps.violate(
      "file transfer",
      `${name} on ${receiver.host} (${found.length} bytes) differs from the ${content.length} bytes sent`,
    );
  }
}

const getInboxPath = ({ name }: Shipment): string => `${inboxDirectory}/${name}`;
const isForMemory = ({ name }: Shipment): boolean => name.endsWith("0") || name.endsWith("5");
