import { text } from "node:stream/consumers";
import { Rejection, type StateMachine } from "@octopii/core";

/** The replicated state machine. Sells numbered seats in order, at most one per buyer. */
export function ticketOffice(seats: number): StateMachine {
  let buyers: string[] = [];
  const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
  return {
    apply(command) {
      const buyer = new TextDecoder().decode(command);
      if (buyers.includes(buyer))
        throw new Rejection(`${buyer} has seat ${buyers.indexOf(buyer) + 1} already.`);
      if (buyers.length === seats) throw new Rejection(`Sold out: ${buyer} gets no seat.`);
      return encode(buyers.push(buyer));
    },
    query: () => encode(buyers),
    snapshot: () => [encode(buyers)],
    async restore(chunks) {
      buyers = JSON.parse(await text(chunks)) as string[];
    },
  };
}
