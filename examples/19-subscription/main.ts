/** The third invoice fails, and only the third charge is refunded. Simulated months pass at once. */
import { fleet } from "aura-choreography/testing";
import { subscription } from "./generated/subscription.protocol.ts";

await fleet("ann", "server")
  .play(subscription, {
    participants: { customer: "ann", shop: "server" },
    server: "server",
    actions: {
      customer: { Subscribe: () => ({ seats: 2 }) },
      shop: {
        Charge: {
          run: ({ Subscribe, turn }) => {
            console.log(`The shop charges month ${turn + 1} for ${Subscribe.seats} seats.`);
            return `month ${turn + 1}`;
          },
          undo: (charge) => console.log(`The shop refunds ${charge}.`),
        },
        Invoice: ({ Charge, turn }) => {
          if (turn === 2) throw new Error("the tax service is down");
          return `Paid: ${Charge}`;
        },
      },
    },
  })
  .catch(() => console.log("The subscription has ended."));
