/** The group signs only what the event's receivers accept: with FROST, and in the simulator. */
import { describe, expect, it } from "vitest";
import type { GlobalType } from "../../../dsl/model/global.ts";
import { accepted, choreography, event, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { openSession } from "../../../runtime/index.ts";
import { companyOf } from "../../protocols/signing/company.ts";
import type { Company } from "../../protocols/signing/company.ts";
import { Said } from "../scripts.ts";
import { found } from "../stage.ts";
import { abv, all, play, project, said } from "./play.ts";

const Order = event("Order", Said.schema, "threshold");
const accept = ({ text }: { readonly text: string }): Verdict =>
  text === "fair" ? accepted : rejected("TooMuch", "over the limit");
const order = (text: string) => ({ event: Order, payload: () => ({ text }), accept, within: 60 });
const alone = choreography("order", { ...abv, session: "Order" });

const programs = {
  "sent to one judge": (text) =>
    choreography("order", { ...abv, session: "Order . Done" })
      .send("Order", { by: "a", to: "b", ...order(text) })
      .broadcast("Done", { by: "b", ...said })
      .returns("Done"),
  "sent to each of a family": (text) =>
    alone.send("Order", { by: "a", to: "v", ...order(text) }).returns("nothing"),
  "written by one member": (text) =>
    alone
      .broadcast("Order", {
        by: "v",
        only: ({ participants }) => found(participants.v[0]),
        ...order(text),
      })
      .returns("Order"),
  "collected from all": (text) =>
    choreography("order", { ...abv, session: "Order*" })
      .collect("Order", { by: "v", atLeast: "all", ...order(text) })
      .returns("Order"),
  "sealed, in a call": (text) =>
    choreography("outer", { ...abv, session: "Sub" })
      .call("Sub", {
        choreography: alone
          .send("Order", { by: "a", to: "b", sealed: true, ...order(text) })
          .returns("nothing"),
        roles: { a: "a", b: "b", v: "v" },
        params: () => ({}),
      })
      .returns("nothing"),
} satisfies Readonly<Record<string, (text: string) => GlobalType<unknown>>>;

describe.each(Object.entries(programs))("a simulated event %s", (_, program) => {
  it("is signed if it is accepted", async () => {
    expect((await play(program("fair"), { threshold: 5 })).codes).toEqual(all(5, "ok"));
  });

  it("is not signed if it is rejected", async () => {
    const { ends, blamed, written } = await play(program("greedy"), { threshold: 2 });
    expect(ends.map(({ error }) => error?.what).join()).toMatch(/did not sign Order: .*TooMuch/);
    expect([blamed, written("Order"), written("Order.x")]).toEqual([[], [], []]);
  });
});

/** Runs the program with bob as b; returns how many orders the group signed. */
async function signedBy(company: Company, program: GlobalType<unknown>): Promise<number> {
  const { roster, groupKey, names } = company;
  const scripts = project(program);
  const participants = { a: "alice", b: "bob", v: names.slice(2) };
  const about = { script: found(scripts["a"]), params: {}, nonce: new Uint8Array(16) };
  const session = openSession({ ...about, roster, groupKey, participants });
  await company.until(
    Promise.allSettled(names.map((id) => company.agent(id).run(session, scripts, {}))),
  );
  return company.ledger("alice").events({ session: session.id, type: "Order" }).length;
}

describe("FROST bystanders", () => {
  const program = programs["sent to one judge"];

  it("follow the judge", async () => {
    expect(await signedBy(companyOf(5, 4), program("greedy"))).toBe(0);
    expect(await signedBy(companyOf(3, 3), program("fair"))).toBe(1);
  });

  it("follow a judge that has no share", async () => {
    const signs = { bob: { key: () => undefined } };
    expect(await signedBy(companyOf(3, 2, signs), program("greedy"))).toBe(0);
    expect(await signedBy(companyOf(3, 2, signs), program("fair"))).toBe(1);
  });

  it("refuse although the author ignores the judge", async () => {
    const company = companyOf(3, 2, {}, (_, group) => {
      const sign = group.sign.bind(group);
      const withoutJudge: typeof sign = (draft, session, signal) => sign(draft, session, signal);
      Object.assign(group, { sign: withoutJudge });
    });
    expect(await signedBy(company, program("greedy"))).toBe(0);
  });

  it("sign after their own role has completed", async () => {
    expect(await signedBy(companyOf(3, 3), programs["sent to each of a family"]("fair"))).toBe(1);
  });
});
