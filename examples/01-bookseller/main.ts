/** Each role passes one function for each step that it takes. `fleet` runs them on simulated devices. */
import { ProtocolError, fleet } from "aura-choreography/testing";
import { bookseller } from "./generated/bookseller.protocol.ts";

async function shopWith(budget: number): Promise<string> {
  const { result } = await fleet("ann", "shop").play(bookseller, {
    params: { title: "Middlemarch" },
    participants: { buyer: "ann", seller: "shop" },
    actions: {
      buyer: {
        "Buy | Leave": ({ Quote }) => (Quote.cents <= budget ? "Buy" : "Leave"),
        Buy: () => ({ address: "12 Elm Street" }),
      },
      seller: {
        Quote: () => ({ cents: 1800 }),
        Deliver: ({ Buy }) => ({ days: Buy.address.endsWith("Elm Street") ? 2 : 5 }),
      },
    },
  });
  return `the book arrives in ${result.days} days`;
}

for (const budget of [5000, 1000]) {
  try {
    console.log(`With ${budget} cents, ${await shopWith(budget)}.`);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    console.log(`With ${budget} cents, ${error.what}.`);
  }
}
