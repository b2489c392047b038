/** Calls and locks. */
import { choreography, everyone, type } from "../../../dsl/index.ts";
import { audit, head, said } from "../parts.ts";

const open = choreography("calling", { ...head, session: "Audit . Note", sealed: false });
const roles = { auditor: "bank", checked: "witness" } as const;
const params = () => ({ year: 1999 });
const call = { choreography: audit, roles, params } as const;

open
  .call("Audit", call)
  .local("Note", { at: "bank", action: ({ Audit }) => Audit.length })
  .returns("nothing");

// A role that nobody plays, that is not there, of the wrong kind, or that plays two.
open.call("Audit", { ...call, roles: { auditor: "bank" } }); // mistake
open.call("Audit", { ...call, roles: { ...roles, guest: "buyer" } }); // mistake
open.call("Audit", { ...call, roles: { auditor: "guest", checked: "witness" } }); // mistake
open.call("Audit", { ...call, roles: { auditor: "witness", checked: "buyer" } }); // mistake
open.call("Audit", { ...call, roles: { auditor: "bank", checked: "bank" } }); // mistake

// Its parameters, its result for those who play, and what may be missing.
open.call("Audit", { ...call, params: () => ({ year: "1999" }) }); // mistake
open.call("Audit", call).local("Note", { at: "buyer", action: ({ Audit }) => Audit }); // mistake
open.call("Audit", { ...call, onAbort: "absent" }); // mistake
const maybe = choreography("maybe", { ...head, session: "Audit? . Note", sealed: false });
maybe.call("Audit", call); // mistake
maybe
  .call("Audit", { ...call, onAbort: "absent" })
  .local("Note", { at: "bank", action: ({ Audit }) => Audit.length }); // mistake

// A lock that is taken twice, given back without being held, or kept.
const locks = choreography("locks", { ...head, session: "Take . Work . Give", sealed: false });
const lock = { ...call, lock: "money" } as const;
const all = { by: "bank", ...said } as const;
locks.acquire("Take", lock).broadcast("Work", all).release("Give", lock).returns("Work");
locks.acquire("Take", lock).acquire("Work", { ...call, lock: "money" }); // mistake
locks.release("Take", { ...call, lock: "money" }); // mistake
locks.acquire("Take", lock).broadcast("Work", all).release("Give", { ...lock, lock: "gold" }); // mistake
locks.acquire("Take", lock).broadcast("Work", all).broadcast("Give", all).returns("Work"); // mistake

// Kept in one branch, at the end of a turn, or where the session aborts.
choreography("branch", { ...head, session: "{ Yes . Take | No }", sealed: false }).choice("Yes | No", { // mistake
  by: "bank",
  decide: () => "Yes",
  branches: {
    Yes: (b) => b.broadcast("Yes", all).acquire("Take", lock),
    No: (b) => b.broadcast("No", all),
  },
});
choreography("turn", { ...head, session: "rec Loop { Ask . Take . { More . Loop | Done } }", sealed: false }).rec(
  "Loop",
  { atMost: 3 },
  (b) =>
    b
      .broadcast("Ask", all)
      .acquire("Take", lock)
      .choice("More | Done", {
        by: "bank",
        decide: () => "Done",
        branches: {
          More: (c) => c.broadcast("More", all).again("Loop"), // mistake
          Done: (c) => c.broadcast("Done", all),
        },
      }),
);
choreography("broke", { ...head, session: "Take . abort", sealed: false })
  .acquire("Take", lock)
  .abort("abort", { by: "bank", reason: "nobody pays", within: 1 }); // mistake

// What is called takes a lock that is held here, or in another order; blocks use one side by side.
const inner = choreography("inner", { ...head, session: "Take . Give", sealed: false })
  .acquire("Take", lock)
  .release("Give", lock)
  .returns("nothing");
const play = { buyer: "buyer", seller: "seller", bank: "bank", witness: "witness" } as const;
const topics = () => ({ rounds: 1, topic: "" });
const nested = { choreography: inner, roles: play, params: topics } as const;
const outer = choreography("outer", { ...head, session: "Take . Sub . Give . Gold . More", sealed: false });
const gold = { ...call, lock: "gold" } as const;
outer.acquire("Take", lock).call("Sub", nested); // mistake
const free = outer.acquire("Take", gold).call("Sub", nested).release("Give", gold);
free.acquire("Gold", lock).acquire("More", { ...call, lock: "gold" }); // mistake
choreography("beside", { ...head, session: "( Sub || Other )", sealed: false })
  .parallel("Sub || Other", { // mistake
    Sub: (b) => b.call("Sub", nested),
    Other: (b) => b.call("Other", nested),
  });
choreography("agreed", { ...head, session: "Count . Audit", sealed: false })
  .local("Count", { at: everyone, action: () => 1999 })
  .call("Audit", { ...call, params: ({ Count }) => ({ year: Count }) })
  .returns("nothing");

// What is called needs something on each device that is not declared here.
const keyed = { ...head, device: type<{ readonly key: string; readonly name?: string }>(), rerun: true, sealed: false };
const proof = choreography("proof", { ...keyed, session: "Prove" })
  .local("Prove", { at: "bank", action: ({ device }) => device.key })
  .returns("nothing");
const prove = { choreography: proof, roles: play, params: topics } as const;
choreography("proven", { ...keyed, session: "Sub" }).call("Sub", prove).returns("nothing");
choreography("unproven", { ...head, session: "Sub", sealed: false }).call("Sub", prove); // mistake
choreography("misproven", { ...head, device: type<{ key: number }>(), rerun: true, session: "Sub", sealed: false })
  .acquire("Sub", { ...prove, lock: "proof" }); // mistake
