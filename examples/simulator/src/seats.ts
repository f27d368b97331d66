import { Rejection, type StateMachine } from "@octopii/core";

/** Sells each seat once. A command or query is one byte: the seat number. */
export class Seats implements StateMachine {
  protected sold: number[] = [];

  apply(command: Uint8Array): Uint8Array {
    const seat = command[0] ?? 0;
    if (this.sold.includes(seat)) throw new Rejection(`Seat ${seat} is taken.`);
    this.sold.push(seat);
    return new Uint8Array();
  }

  query(request: Uint8Array): Uint8Array {
    const seat = request[0] ?? 0;
    return Uint8Array.of(this.sold.includes(seat) ? 1 : 0);
  }

  snapshot(): Uint8Array[] {
    return [Uint8Array.from(this.sold)];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.sold = [];
    for await (const chunk of chunks) this.sold.push(...chunk);
  }
}

/** {@link Seats} with a planted bug in `restore`. */
export class FaultySeats extends Seats {
  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await super.restore(chunks);
    this.sold.pop();
  }
}
