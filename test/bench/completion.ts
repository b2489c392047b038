/** What a list of completions costs in a contract of nine steps, beside a plain file: TypeScript 6.0's language service, once warm. */
import { openEditor } from "../messages/editor.ts";
import { cpu, median, row } from "./timing.ts";

const contract = `import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";

export const order = choreography("order", {
  roles: { customer: one, shop: one, courier: many },
  session: "Order . Quote . { Accept . Pay | Decline } . Offer* . Pick . Ship . Review?",
  within: "10m",
})
  .broadcast("Order", { by: "customer", schema: z.object({ item: z.string(), count: z.int() }) })
  .broadcast("Quote", { by: "shop", schema: z.object({ cents: z.int() }) })
  .choice("Accept | Decline", {
    by: "customer",
    branches: {
      Accept: (b) => b.broadcast("Accept", { by: "customer" }).broadcast("Pay", { by: "customer", schema: z.string() }),
      Decline: (b) => b.broadcast("Decline", { by: "customer" }),
    },
  })
  .collect("Offer", { by: "courier", schema: z.object({ days: z.int() }), atLeast: "all" })
  .broadcast("Pick", { by: "shop", schema: z.string() })
  .broadcast("Ship", { by: "shop", schema: z.int(), payload: (known) => known.Order.count })
  .broadcast("Review", { by: "customer", schema: z.string(), onTimeout: "absent" })
  .returns("Quote");
`;

/** The contract's imports and schemas, without its chain. */
const plain = `import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";

const order = z.object({ item: z.string(), count: z.int() });
export const count = (known: { Order: z.infer<typeof order> }) => known.Order.count;
`;

/** A place's name, its file, the text before the cursor, and the word that is typed there. */
const places = [
  ["a field, in a plain file", plain, "known.Order.", "count"],
  ["a role, in step 1", contract, '"Order", { by: "', "customer"],
  ["a label, of the choice", contract, '.choice("', "Accept | Decline"],
  ["a label, in a branch", contract, '}).broadcast("', "Pay"],
  ["a field, in step 8", contract, "known.Order.", "count"],
  ["a role, in step 9", contract, '"Review", { by: "', "customer"],
  ["a verb, after step 9", contract, '"absent" })\n  .', "returns"],
] as const;

const ROUNDS = 24;

export function benchCompletion(print: (line: string) => void): void {
  const editor = openEditor("test/bench/completed.ts", { isBuilt: true });
  const times = places.map((): number[] => []);
  // The places take turns, so that each has as warm a compiler as the others.
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [index, [name, text, before, word]] of places.entries()) {
      const typed = text.replace(before + word, `${before}${word.slice(0, round % 3)}^`);
      const spent = cpu(() => {
        if (!editor.offers(typed, "^").includes(word)) throw new Error(`${name}: no '${word}'`);
      });
      times[index]?.push(spent / 1000);
    }
  }
  const medians = times.map((each) => median(each.slice(ROUNDS / 2)));
  for (const [index, [name]] of places.entries())
    print(row(name, medians[index] ?? Number.NaN, medians[0] ?? Number.NaN));
}
