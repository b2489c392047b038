/** A project with the kinds of fragments that users write. */

const header = `import { accepted, choreography, event, everyone, many, one, rejected, type } from "aura-choreography";
import { z } from "zod";
`;

/** A function declaration with constants, private helpers, an options object and defaults. */
const library = `${header}
const digestOf = (value: unknown): string => JSON.stringify(value).split("").reverse().join("");
interface Options<T> {
  within?: number;
  check?: (value: T) => boolean;
}
export const Note = event("Note", z.string(), "device");

export function commitReveal<T extends object>(schema: z.ZodType<T>, { within = 10, check }: Options<T> = {}) {
  if (within < 1) throw new RangeError("within");
  const Open = event("Open", schema, "device");
  const step = { by: "m", atLeast: "all" } as const;
  function matches(value: T, commitment: string | undefined): boolean {
    return digestOf(value) === commitment && (check?.(value) ?? true);
  }
  return choreography("commit-reveal", { roles: { m: many }, session: "Commit* . Reveal*", device: type<{ value: T }>(), rerun: true })
    .collect("Commit", { ...step, event: Note, payload: ({ device }) => digestOf(schema.parse(device.value)), within })
    .collect("Reveal", {
      ...step,
      event: Open,
      payload: ({ device }) => device.value,
      accept: (value, { earlier }) => (matches(value as T, earlier("Commit")) ? accepted : rejected("Mismatch", "not as committed")),
      within: within * 2,
    })
    .returns("Reveal");
}

export const best = <T extends object>(schema: z.ZodType<T>, score: (value: T) => number) => {
  const round = commitReveal(schema, { within: 7 });
  return choreography("best", { roles: { v: many }, session: "Round . Best", device: type<{ value: T }>(), rerun: true })
    .call("Round", { choreography: round, roles: { m: "v" }, params: () => ({}) })
    .local("Best", { at: everyone, action: ({ Round }) => Math.max(...Round.map(({ payload }) => score(payload as T))) })
    .returns("Best");
};
`;

/** Each role's code comes in one options object. */
const exchange = `${header}
const Text = z.object({ kind: z.enum(["ask", "tell"]), text: z.string() });
type Text = z.infer<typeof Text>;
const defaults = { turns: 3, greeting: "hello" } as const;

const exchange = (name: string, options: { ask: () => Text; tell(asked: Text): Text; turns?: number; greeting?: string }) => {
  const settings = { ...defaults, ...options };
  return choreography(\`talk-\${name}\`, { roles: { a: one, b: one }, session: "rec Go { Ask . { More . Go | Tell } }", within: 5 })
    .rec("Go", { atMost: settings.turns }, (loop) =>
      loop.broadcast("Ask", { by: "a", schema: Text, payload: options.ask }).choice("More | Tell", {
        by: "b",
        decide: ({ turn }) => (turn + 1 < settings.turns ? "More" : "Tell"),
        branches: {
          More: (b) => b.broadcast("More", { by: "b", within: options.turns ?? 4 }).again("Go"),
          Tell: (b) => b.broadcast("Tell", { by: "b", schema: Text, payload: ({ Ask }) => ({ ...options.tell(Ask), text: settings.greeting + options.tell(Ask).text }) }),
        },
      }),
    )
    .returns("Tell");
};

export const talk = exchange("short", {
  ask: () => ({ kind: "ask", text: "ONLY_OF_A" }),
  tell(asked) {
    return { kind: "tell", text: \` \${asked.text.length} ONLY_OF_B\` };
  },
});

const order = <T extends string>(item: z.ZodType<T>) =>
  choreography("order", { roles: { buyer: one, shop: one }, session: "Order", within: 5 })
    .broadcast("Order", { by: "buyer", schema: item })
    .returns("Order");
const orderOf = (item: "tea" | "milk") => order(z.literal(item));
export const tea = orderOf("tea");
`;

const instances = `import { z } from "zod";
import { best, commitReveal } from "./lib/fragments.js";
import { announce } from "announcements";

const Bid = z.object({ n: z.int() });
export const bids = commitReveal(Bid, { check: ({ n }) => n > 0 });
export const votes = commitReveal(z.object({ yes: z.boolean() }));
export const highest = best(Bid, (bid) => bid.n * 2);
export const news = announce(z.string().max(20), "!");
`;

const caller = `${header}
import { bids, votes } from "./instances.js";
import * as fragments from "./lib/fragments.js";

export const all = choreography("all", { roles: { v: many }, session: "Bids . Votes . Names . Sum", device: type<{ value: { n: number; yes: boolean; name: string } }>(), rerun: true })
  .call("Bids", { choreography: bids, roles: { m: "v" }, params: () => ({}) })
  .call("Votes", { choreography: votes, roles: { m: "v" }, params: () => ({}) })
  .call("Names", { choreography: fragments.commitReveal(z.object({ name: z.string() })), roles: { m: "v" }, params: () => ({}) })
  .local("Sum", { at: everyone, action: ({ Bids, Votes, Names }) => [Bids, Votes, Names].map((each) => each[0]?.payload) })
  .returns("Sum");
`;

const main = `import { fleet } from "aura-choreography/testing";
import { all } from "./generated/all.protocol.js";
import { highest } from "./generated/best-highest.protocol.js";
import { bids } from "./generated/commit-reveal-bids.protocol.js";
import { news } from "./generated/announce-news.protocol.js";
import { tea } from "./generated/order-tea.protocol.js";
import { talk } from "./generated/talk-short.protocol.js";

const { play } = fleet("x", "y");
const [v, bid] = [["x", "y"], (id: string) => ({ value: { n: id === "x" ? 1 : 4 } })];
const results = [
  (await play(all, { participants: { v }, inputs: () => ({ value: { n: 1, yes: true, name: "N" } }) })).result,
  (await play(highest, { participants: { v }, inputs: bid })).result,
  await play(bids, { participants: { m: v }, inputs: () => ({ value: { n: 0 } }) }).catch((error) => error.code),
  (await play(talk, { participants: { a: "x", b: "y" } })).result,
  (await play(tea, { participants: { buyer: "x", shop: "y" }, actions: { buyer: { Order: () => "tea" as const } } })).result,
  (await play(news, { participants: { crier: "x", town: "y" } })).result,
];
console.log(JSON.stringify(results));
`;

/** As its compiler leaves it: without types, and with a helper in a module that it does not export. */
const installed = {
  "package.json": JSON.stringify({
    name: "announcements",
    type: "module",
    exports: { types: "./index.d.ts", default: "./index.js" },
    peerDependencies: { "aura-choreography": "*" },
  }),
  "index.ts": `export { announce } from "./announce.js";`,
  "loud.ts": `const encoder = new TextEncoder();\nexport const loud = (text: string) => text.toUpperCase() + encoder.encode(text).length;`,
  "announce.ts": `import { choreography, one } from "aura-choreography";
import type { z } from "zod";
import { loud } from "./loud.js";
export const announce = (schema: z.ZodString, mark = ".") =>
  choreography("announce", { roles: { crier: one, town: one }, session: "Cry", within: 5 })
    .broadcast("Cry", { by: "crier", schema, payload: () => loud("news") + mark })
    .returns("Cry");`,
  "tsconfig.json": JSON.stringify({
    compilerOptions: { module: "nodenext", strict: true, declaration: true, skipLibCheck: true },
    include: ["*.ts"],
  }),
};

export const sources: Readonly<Record<string, string>> = {
  "lib/fragments.ts": library,
  "exchange.ts": exchange,
  "instances.ts": instances,
  "caller.ts": caller,
  "main.ts": main,
  "tsconfig.json": JSON.stringify({
    compilerOptions: {
      module: "nodenext",
      target: "es2023",
      strict: true,
      verbatimModuleSyntax: true,
      skipLibCheck: true,
      types: ["node"],
      outDir: "dist",
    },
  }),
  ...Object.fromEntries(
    Object.entries(installed).map(([path, text]) => [`node_modules/announcements/${path}`, text]),
  ),
};
