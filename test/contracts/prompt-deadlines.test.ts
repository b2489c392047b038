/** A prompt's `deadline` is the time at which its session really times out. */
import { expect, it } from "vitest";
import { ask } from "../../index.ts";
import { compile } from "../fuzz/hosts/compile.ts";
import { officeOf } from "../hosts/server/workflows/office.ts";

const tell = (label: string, more = "") =>
  `.send("${label}", { by: "shop", to: "buyer", schema: note${more} })`;
const offer = (label: string) => tell(label, ', onTimeout: "absent"');
const nap = '.wait("Nap", { at: "shop", epochs: 40 })';
const note = () => ({ from: "shop" });
const choice = `.choice("Now | Later", { by: "shop", branches: { Now: (b) => b${tell("Now")}, Later: (b) => b${tell("Later")}${nap} } })`;
const choosing = (branch: string) => ({ "Now | Later": () => branch, Now: note, Later: note });

const cases = [
  { after: "an omitted message", session: "A?", code: offer("A"), shop: { A: ask } },
  {
    after: "a sleep and two omitted messages",
    session: "Nap . A? . B?",
    code: nap + offer("A") + offer("B"),
    shop: { A: ask, B: ask },
  },
  {
    after: "a sleep in its branch",
    session: "{ Now | Later . Nap }",
    code: choice,
    shop: choosing("Later"),
  },
  {
    after: "a sleep in another branch",
    session: "{ Now | Later . Nap }",
    code: choice,
    shop: choosing("Now"),
  },
];

const order = '.send("Order", { by: "buyer", to: "shop", schema: note })';
const bill = (label: string, more = ", within: 50") =>
  `.send("${label}", { by: "shop", to: "bank", schema: note${more} })`;
const declare = (name: string, roles: string[], session: string, code: string) =>
  `export const ${name} = choreography("${name}", { roles: { ${roles.map((role) => `${role}: one`).join()} }, session: "${session}", within: 100, sealed: false })${code};`;
const call = (role: string) =>
  `.call("Part", { choreography: part, roles: { shop: "shop", ${role}: "${role}" }, params: () => ({}) })`;

/** The bank does not receive the order, and waits for a later step. */
const thirdRoles = [
  { waits: "allows for the order", session: "Order . Bill", code: order + bill("Bill", "") },
  { waits: "has a shorter wait", session: "Order . Bill", code: order + bill("Bill") },
  {
    waits: "first omits a message",
    session: "Order . Tip? . Bill",
    code: order + bill("Tip", ', within: 20, onTimeout: "absent"') + bill("Bill"),
  },
  {
    waits: "waits for a choice",
    session: "Order . { Tip | Bill }",
    code: `${order}.choice("Tip | Bill", { by: "shop", branches: { Tip: (b) => b${bill("Tip", ", within: 20")}, Bill: (b) => b${bill("Bill")} } })`,
  },
  {
    waits: "waits in parallel blocks",
    session: "Order . ( Tip || Bill )",
    code: `${order}.parallel("Tip || Bill", { Tip: (b) => b${bill("Tip", ", within: 20")}, Bill: (b) => b${bill("Bill")} })`,
  },
  {
    waits: "waits for the next iteration",
    session: "rec Day { { Tip . Order . Day | Bill } }",
    code: `.rec("Day", { atMost: 2 }, (b) => b.choice("Tip | Bill", { by: "shop", branches: {
      Tip: (b) => b.broadcast("Tip", { by: "shop", schema: note, within: 50 })${order}.again("Day"),
      Bill: (b) => b.broadcast("Bill", { by: "shop", schema: note, within: 50 }) } }))`,
  },
  {
    waits: "waits in a later call",
    part: declare("part", ["shop", "bank"], "Bill", `${bill("Bill")}.returns("Bill")`),
    session: "Order . Part",
    code: order + call("bank"),
  },
  {
    waits: "has a prompt of its own first",
    session: "Order . Rate . Bill",
    code: `${order}.send("Rate", { by: "bank", to: "shop", schema: note })${bill("Bill")}`,
  },
  {
    waits: "sleeps in a later call",
    part: declare(
      "part",
      ["shop", "bank"],
      "Nap . Bill",
      `.wait("Nap", { at: "bank", epochs: 400 })${bill("Bill")}.returns("Bill")`,
    ),
    session: "Order . Part",
    code: order + call("bank"),
  },
  {
    waits: "waits outside the prompt's call",
    part: declare("part", ["shop", "buyer"], "Order", `${order}.returns("Order")`),
    session: "Part . Bill",
    code: call("buyer") + bill("Bill"),
  },
];

const ending = (label: string, by: string) =>
  `.broadcast("${label}", { by: "${by}", schema: note }).returns("${label}")`;
const sourceOf = ({ session, code }: { session: string; code: string }) =>
  declare("deal", ["shop", "buyer"], `${session} . Order`, code + ending("Order", "buyer"));
const withBank = ({ part = "", session, code }: (typeof thirdRoles)[number]) =>
  part +
  declare("deal", ["shop", "buyer", "bank"], `${session} . Paid`, code + ending("Paid", "bank"));
const protocols = await compile([...cases.map(sourceOf), ...thirdRoles.map(withBank)]);

async function expectTimeoutAtDeadline(source: string, actions: object) {
  const { service, cluster } = await officeOf("SQLite", protocols.get(source) as never, {
    actions,
  });
  const prompt = async () => (await service.prompts()).find(({ role }) => role === "buyer");
  await service.start({ id: "sale" });
  while ((await prompt()) === undefined && cluster.time.epoch() < 1000) await cluster.pass(10);
  const { deadline = 0 } = (await prompt()) ?? {};
  await cluster.pass(deadline / 1000 - cluster.time.epoch() - 2);
  expect(await prompt()).toMatchObject({ deadline });
  await cluster.pass(6);
  expect(await prompt()).toBeUndefined();
}

it.each(cases)("is right after $after", (each) =>
  expectTimeoutAtDeadline(sourceOf(each), { shop: each.shop, buyer: { Order: ask } }),
);

it.each(thirdRoles)("is right if a third role $waits", (each) => {
  const usedIn = (code: string, all: object) =>
    Object.fromEntries(Object.entries(all).filter(([label]) => code.includes(`"${label}"`)));
  const actionsOf = (all: object) => {
    const Part = usedIn(each.part ?? "", all);
    return { ...usedIn(each.code, all), ...(Object.keys(Part).length > 0 && { Part }) };
  };
  const choosesTip = each.code.includes(".choice") && { "Tip | Bill": () => "Tip" };
  return expectTimeoutAtDeadline(withBank(each), {
    shop: actionsOf({ Tip: note, Bill: note, ...choosesTip }),
    buyer: actionsOf({ Order: ask }),
    bank: { ...actionsOf({ Rate: ask }), Paid: note },
  });
});
