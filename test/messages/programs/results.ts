/** Private results. */
import { choreography, everyone } from "../../../dsl/index.ts";
import { head, said } from "../parts.ts";

const open = choreography("results", { ...head, session: "Ask . Think", sealed: false }).send("Ask", {
  by: "buyer",
  to: "seller",
  ...said,
});
const ended = open.local("Think", { at: "seller", action: () => 1 });

ended.returns("Think"); // mistake
ended.returns({ buyer: "Think" }); // mistake
ended.returns({ seller: "Think", bank: "Ask" }); // mistake
ended.returns({ seller: "Think", bank: "nothing" }); // mistake
ended.returns({ guest: "Ask" }); // mistake
ended.returns({}); // mistake
open.returns({ seller: "Ask" }); // mistake

const called = choreography("caller", { ...head, session: "Inner . Note", sealed: false }).call("Inner", {
  choreography: ended.returns({ seller: "Think" }),
  roles: { buyer: "buyer", seller: "seller", bank: "bank", witness: "witness" },
  params: ({ params }) => params,
});
called.local("Note", { at: "buyer", action: ({ Inner }) => Inner }); // mistake
called.local("Note", { at: everyone, action: ({ Inner }) => Inner }); // mistake

ended.returns({ buyer: "Ask", seller: ["Ask", "Think"] }); // mistake

const dealt = choreography("dealt", { ...head, session: "Part*" }).distribute("Part", {
  by: "witness",
  to: "buyer",
  atLeast: 2,
  sealed: true,
  ...said,
});
dealt.returns("Part"); // mistake
