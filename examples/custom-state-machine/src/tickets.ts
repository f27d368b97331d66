import { defineStateMachine, Rejection } from "@octopii/core";

export const tickets = defineStateMachine({
  name: "tickets",
  state: { seats: 3, buyers: [] as string[] },
  commands: {
    buy({ seats, buyers }, buyer: string) {
      if (buyers.includes(buyer)) throw new Rejection(`${buyer} has a seat already.`);
      if (buyers.length === seats) throw new Rejection(`Sold out: ${buyer} gets no seat.`);
      buyers.push(buyer);
      return buyers.length; // The seat's number.
    },
  },
  queries: { listBuyers: ({ buyers }) => buyers },
});
