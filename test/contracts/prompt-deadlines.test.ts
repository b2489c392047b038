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

const sourceOf = ({ session, code }: { session: string; code: string }) =>
  `export const deal = choreography("deal", { roles: { shop: one, buyer: one }, session: "${session} . Order", within: 100 })
    ${code}.broadcast("Order", { by: "buyer", schema: note }).returns("Order");`;
const protocols = await compile(cases.map(sourceOf));

it.each(cases)("is right after $after", async (each) => {
  const actions = { shop: each.shop, buyer: { Order: ask } };
  const { service, cluster } = await officeOf("SQLite", protocols.get(sourceOf(each)) as never, {
    actions,
  });
  const order = async () => (await service.prompts()).find(({ step }) => step === "Order");
  await service.start({ id: "sale" });
  while ((await order()) === undefined && cluster.time.epoch() < 1000) await cluster.pass(10);
  const { deadline = 0 } = (await order()) ?? {};
  await cluster.pass(deadline / 1000 - cluster.time.epoch() - 2);
  expect(await order()).toMatchObject({ deadline });
  await cluster.pass(6);
  expect(await order()).toBeUndefined();
});
