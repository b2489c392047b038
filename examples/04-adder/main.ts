/** Neither side keeps a variable: `turn` counts the iterations, and `last` has the previous sum. */
import { fleet } from "aura-choreography/testing";
import { adder } from "./generated/adder.protocol.ts";

const { result } = await fleet("laptop", "cloud").play(adder, {
  participants: { client: "laptop", server: "cloud" },
  actions: {
    client: {
      "Add | Done": ({ turn }) => (turn < 3 ? "Add" : "Done"),
      Add: ({ turn }) => 10 * (turn + 1),
    },
    server: {
      // The first iteration has no previous one.
      Sum: ({ Add, last: { Sum = 0 } }) => {
        console.log(`${Sum} + ${Add}`);
        return Sum + Add;
      },
      Total: ({ last: { Sum = 0 } }) => Sum,
    },
  },
});
console.log(`= ${result}`);
