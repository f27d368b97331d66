import { isCoreError } from "@octopii/core";
import type { Scheduler, Timer } from "@octopii/interfaces";
import { type IncomingOffer, isLaneError } from "@octopii/shipping-lane";
import type { SeededRandom, World } from "@octopii/testing";
import type { ClusterPlan } from "../plan/plan.js";
import type { Fleet } from "./fleet.js";
import type { SimulatedMember } from "./simulated-member.js";

/** Where members keep what they are sent. */
const inboxDirectory = "/inbox";
/** From nothing to several chunks. */
const sizes = [0, 100, 5_000, 20_000];

/** What shipments work with. */
export interface ShipmentParts {
  readonly world: World;
  readonly fleet: Fleet;
  readonly plan: ClusterPlan;
  /** Whether what a member's disk holds is no witness: it is lost, or somebody is busy with it. */
  readonly isUntrusted: (member: SimulatedMember) => boolean;
  readonly violate: (oracle: string, message: string) => void;
}

/** One file on its way, or no longer. */
interface Shipment {
  readonly name: string;
  readonly content: Uint8Array;
  readonly sender: SimulatedMember;
  readonly receiver: SimulatedMember;
  /** When it was last sent. */
  startedAt: number;
  outcome: "open" | "done" | "failed" | "unknown";
}

/** Files that members send each other beside all else, and whether each is there whole or not at all, as its sender was told. */
export class Shipments {
  delivered = 0;
  readonly #parts: ShipmentParts;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  readonly #shipments = new Map<string, Shipment>();
  /** Members who failed to flush the name of their inbox: a later flush succeeds without it, and nothing in there is safe. */
  readonly #unsafe = new Set<number>();
  #timer: Timer | null = null;

  constructor(parts: ShipmentParts) {
    this.#parts = parts;
    this.#scheduler = parts.world.scheduler();
    this.#random = parts.world.random.fork("shipments");
  }

  start(): void {
    const { meanMsBetweenShipments } = this.#parts.plan;
    if (meanMsBetweenShipments === 0) return;
    this.#timer = this.#scheduler.setTimer(
      1 + this.#random.exponential(meanMsBetweenShipments),
      () => {
        this.#send();
        this.start();
      },
    );
  }

  /** Nothing is sent any more; what is on its way comes to its end. */
  stop(): void {
    this.#timer?.cancel();
  }

  /** Whether every sender knows what became of its files. One that died or was stopped meanwhile may never. */
  get isDone(): boolean {
    return [...this.#shipments.values()].every(
      ({ outcome, sender, startedAt }) => outcome !== "open" || !sender.undisturbedSince(startedAt),
    );
  }

  /** Takes what a member is offered: most into files, the rest into memory. */
  async receive(id: number, offer: IncomingOffer): Promise<void> {
    const { fleet, violate } = this.#parts;
    const shipment = this.#shipments.get(offer.name);
    if (shipment === undefined)
      return violate("shipment", `node ${id} was offered ${offer.name}, which nobody sent`);
    if (isForMemory(shipment)) {
      const { data } = await offer.toMemory();
      if (!isSame(data, shipment.content))
        violate("shipment", `node ${id} received ${offer.name} as something else`);
      return;
    }
    const fileSystem = fleet.find(id)?.process.fileSystem;
    await fileSystem?.makeDirectory(inboxDirectory);
    // Who makes a directory has to see to its name; the lane sees to what is in it.
    await fileSystem?.syncDirectory("/").catch((error: unknown) => {
      this.#unsafe.add(id);
      throw error;
    });
    await offer.saveTo(pathOf(shipment), { replace: true });
  }

  /** Whatever is at a file's place is the whole file, and nothing is where the sender was told that it failed. */
  check(): void {
    for (const shipment of this.#shipments.values()) this.#check(shipment);
  }

  #check(shipment: Shipment): void {
    const { receiver, outcome, name } = shipment;
    const found =
      isForMemory(shipment) || this.#parts.isUntrusted(receiver)
        ? null
        : receiver.process.disk.readCached(pathOf(shipment));
    if (found === null) return;
    if (outcome === "failed")
      this.#parts.violate(
        "shipment",
        `${receiver.host} has ${name}, which its sender was told had failed`,
      );
    this.#expectWhole(shipment, found);
  }

  #send(): void {
    // What has failed is sent again now and then, and resumes from whatever the faults have left of it.
    const failed = [...this.#shipments.values()].filter(
      ({ outcome, sender, receiver }) => outcome === "failed" && sender.isUp && receiver.isUp,
    );
    if (failed.length > 0 && this.#random.pick([true, false]))
      return this.#attempt(this.#random.pick(failed));
    const able = this.#parts.fleet.members.filter(({ isUp }) => isUp);
    if (able.length < 2) return;
    const [sender, receiver] = this.#random.shuffle(able);
    if (sender === undefined || receiver === undefined || sender.node === null) return;
    // Now and then more than a connection takes at once, so that some wait for their turn.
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
      startedAt: this.#parts.world.now(),
      outcome: "open",
    };
    this.#shipments.set(name, shipment);
    this.#attempt(shipment);
  }

  #attempt(shipment: Shipment): void {
    const { name, content, sender, receiver } = shipment;
    if (sender.node === null) return;
    // Before this attempt covers what the last one has done.
    this.#check(shipment);
    shipment.startedAt = this.#parts.world.now();
    shipment.outcome = "open";
    sender.node.shippingLane.sendBytes(receiver.id, content, { name }).then(
      () => this.#done(shipment),
      (error: unknown) => {
        const hasOutcome = isLaneError(error) || isCoreError(error);
        shipment.outcome = hasOutcome && error.outcome === "failed" ? "failed" : "unknown";
      },
    );
  }

  /** A sender's success survives a power failure at the receiver. */
  #done(shipment: Shipment): void {
    const { receiver, name } = shipment;
    shipment.outcome = "done";
    this.delivered++;
    this.#parts.world.note(receiver.host, "shipment:done", name);
    if (isForMemory(shipment) || this.#parts.isUntrusted(receiver) || this.#unsafe.has(receiver.id))
      return;
    const found = receiver.process.disk.readDurable(pathOf(shipment));
    if (found !== null) return this.#expectWhole(shipment, found);
    this.#parts.violate(
      "shipment",
      `${receiver.host} would lose ${name} with its power, though its sender was told that it is safe`,
    );
  }

  #expectWhole({ receiver, name, content }: Shipment, found: Uint8Array): void {
    if (isSame(found, content)) return;
    this.#parts.violate(
      "shipment",
      `${receiver.host} has ${found.length} bytes as ${name}, and they are not the ${content.length} sent`,
    );
  }
}

const pathOf = ({ name }: Shipment): string => `${inboxDirectory}/${name}`;
const isForMemory = ({ name }: Shipment): boolean => name.endsWith("0") || name.endsWith("5");
const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0;
