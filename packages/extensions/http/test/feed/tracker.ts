import { topic } from "@octopii/coordination";
import { defineStore } from "@octopii/store";

export const activity = topic<number | string>("activity", { maxBytes: 100_000 });

export const tracker = defineStore({
  name: "tracker",
  include: [activity],
  commands: {
    /** Exceeds the retention in one transaction, so no reader can get the first message. */
    flood(context) {
      for (const _ of [1, 2, 3, 4]) activity.append(context, "x".repeat(60_000));
    },
  },
});
