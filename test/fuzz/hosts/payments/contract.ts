/** Random bookings: a guest orders, a provider confirms payments by webhook, and the shop pays out. */
import type { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { pick } from "../contract.ts";

/** The iterations of a loop or stream. */
export const TURNS = 3;

/** One payment step, with the steps around it. Their labels end in its `name`. */
export interface Instalment {
  readonly name: string;
  readonly shape: "required" | "race" | "optional" | "branch" | "call" | "choice";
  readonly repeat: "none" | "loop" | "stream";
  /** Otherwise, and in a stream, the contract marks the step `once`. */
  readonly hasUndo: boolean;
  /** A commit point follows each iteration's payment. */
  readonly commits?: boolean;
  /** Before each payment, the shop computes a quote and sends an invoice, in steps without `once`. */
  readonly invoice?: "plain" | "sealed";
}

export interface Booking {
  readonly instalments: readonly Instalment[];
  /** The payout is a commit point. */
  readonly commits: boolean;
  readonly reruns?: boolean;
}

type Fragment = readonly [session: string, code: string];

export function randomBooking(chance: Chance): Booking {
  const instalments = ["A", "B"].slice(0, chance.between(1, 2)).map((name, at): Instalment => ({
    name,
    shape: pick(chance, ["required", "race", "race", "optional", "branch", "call"] as const),
    repeat: at === 0 ? pick(chance, ["none", "none", "loop", "stream"] as const) : "none",
    hasUndo: chance.happens(0.7),
  }));
  return { instalments, commits: chance.happens(0.3) };
}

/** Adds commit points, and payments that are branches of the provider's choice and close at a date. */
export function withCalendar(booking: Booking, chance: Chance): Booking {
  const instalments = booking.instalments.map((each): Instalment => ({
    ...each,
    shape: chance.happens(0.4) ? "choice" : each.shape,
    commits: chance.happens(0.4),
  }));
  return { ...booking, instalments };
}

export function choiceOf({ name }: Instalment): string {
  return `Paid${name} | Decline${name}`;
}

export function lastTurn({ repeat }: Instalment): number {
  return repeat === "none" ? 0 : TURNS - 1;
}

/** The step that `service.answer` takes. */
export function stepOf({ name, shape }: Instalment): string {
  return `${shape === "call" ? `Call${name}.` : ""}Paid${name}`;
}

export function sourceOf({ instalments, commits, reruns }: Booking): string {
  const parts = instalments.map(instalmentOf);
  return `${instalments.map(calleeOf).join("")}
export const deal = choreography("deal", {
  roles: { guest: one, shop: one, provider: one },
  session: "Order . ${parts.map(([session]) => session).join(" . ")} . Ready . Confirm . Payout . Grace . Close",
  params: z.object({ due: z.date() }),
  sealed: false,
  within: "30d",${reruns === true ? " rerun: true," : ""}
})
  .broadcast("Order", { by: "guest" })
  ${parts.map(([, code]) => code).join("\n  ")}
  .broadcast("Ready", { by: "shop" })
  .broadcast("Confirm", { by: "guest" })
  .send("Payout", { by: "shop", to: "provider", schema: z.string(), within: "1h", once: true${commits ? ", commits: true" : ""} })
  .wait("Grace", { at: "shop", epochs: "3h" })
  .broadcast("Close", { by: "shop" })
  .returns("nothing");`;
}

/** `Open` tells the model that an iteration begins, and `Seen` which payment the shop has got in it. */
function instalmentOf(instalment: Instalment): Fragment {
  const { name, repeat, commits = false } = instalment;
  const [inner, steps] = paymentOf(instalment);
  const [billing, bill] = invoiceOf(instalment);
  const session = `Rest${name} . ${billing}Open${name} . ${inner} . Seen${name}${commits ? ` . Keep${name}` : ""}`;
  const keep = `.send("Keep${name}", { by: "shop", to: "provider", commits: true })`;
  const code = `.wait("Rest${name}", { at: "shop", epochs: "1h" })${bill}${told(`Open${name}`)}${steps}
  .local("Seen${name}", { at: "shop", result: type<void>() })${commits ? keep : ""}`;
  if (repeat === "none") return [session, code];
  const bound = repeat === "loop" ? `{ atMost: ${TURNS} }` : `{ until: "cancelled" }`;
  return [
    `rec Next { ${session} . { More . Next | Stop } }`,
    `.rec("Next", ${bound}, (b) => b${code}
  .choice("More | Stop", { by: "shop", branches: { More: (b) => b${told("More")}.again("Next"), Stop: (b) => b.broadcast("Stop", { by: "shop" }) } }))`,
  ];
}

function invoiceOf({ name, invoice }: Instalment): Fragment {
  if (invoice === undefined) return ["", ""];
  return [
    `Quote${name} . Invoice${name} . `,
    `.local("Quote${name}", { at: "shop", result: note })
  .send("Invoice${name}", { by: "shop", to: "provider", schema: note${invoice === "sealed" ? ", sealed: true" : ""} })`,
  ];
}

function paymentOf(instalment: Instalment): Fragment {
  const { name, shape } = instalment;
  const [Paid, Due, Bill, Waive] = [`Paid${name}`, `Due${name}`, `Bill${name}`, `Waive${name}`];
  const paid = (more = ""): string =>
    `.send("${Paid}", { ${optionsOf(instalment)}, to: "shop"${more} })`;
  switch (shape) {
    case "required":
      return [Paid, paid()];
    case "optional":
      return [`${Paid}?`, paid(`, within: "1h", onTimeout: "absent"`)];
    case "race":
      return [
        `first ( ${Paid} || ${Due} )`,
        `.parallel("${Paid} || ${Due}", { ${Paid}: (b) => b${paid()}, ${Due}: (b) => b.wait("${Due}", { at: "shop", epochs: "1h" }) }, { first: "shop" })`,
      ];
    case "branch":
      return [
        `{ ${Bill} . ${Paid} | ${Waive} }`,
        `.choice("${Bill} | ${Waive}", { by: "shop", branches: { ${Bill}: (b) => b${told(Bill)}${paid()}, ${Waive}: (b) => b${told(Waive)} } })`,
      ];
    case "choice":
      return [
        `{ ${choiceOf(instalment)} }`,
        `.choice("${choiceOf(instalment)}", { by: "provider", branches: { ${Paid}: (b) => b${paid(", until: ({ params }) => params.due")}, Decline${name}: (b) => b.send("Decline${name}", { by: "provider", to: "shop" }) } })`,
      ];
    case "call":
      return [
        `Call${name}?`,
        `.call("Call${name}", { choreography: payment${name}, roles: { shop: "shop", provider: "provider" }, params: () => ({}), onAbort: "absent" })`,
      ];
  }
}

function calleeOf(instalment: Instalment): string {
  const { name, shape } = instalment;
  if (shape !== "call") return "";
  return `export const payment${name} = choreography("payment${name}", { roles: { shop: one, provider: one }, session: "Paid${name}", within: "1h" })
  .broadcast("Paid${name}", { ${optionsOf(instalment)} }).returns("Paid${name}");\n`;
}

function optionsOf({ hasUndo, repeat }: Instalment): string {
  const isMarked = !hasUndo || repeat === "stream";
  return `by: "provider", schema: z.string()${isMarked ? ", once: true" : ""}`;
}

function told(label: string): string {
  return `.send("${label}", { by: "shop", to: "provider" })`;
}
