/** The forms that the generator advises for a risk are well typed, with the actions that they need. */
import { expectAssignable, expectError } from "tsd";
import * as z from "zod";
import { accepted, choreography, everyone, many, one, uncounted } from "../../dsl/index.ts";

const head = { roles: { shop: one, buyer: one, bank: one }, within: "1h", sealed: true } as const;
const dated = { ...head, params: z.object({ due: z.date() }) };
const schema = z.int();

// AURA1431, AURA1633 and AURA1634: commit before the wait, which is at everyone and has a new date each time.
choreography("rent", { ...dated, session: "rec Month { Charge . Invoice . Sleep . Month }" })
  .rec("Month", { until: "cancelled" }, (b) =>
    b
      .local("Charge", { at: "shop", result: schema, once: true })
      .broadcast("Invoice", { by: "shop", commits: true })
      .wait("Sleep", {
        at: everyone,
        until: ({ params, turn }) => new Date(+params.due + turn * 1e9),
      })
      .again("Month"),
  )
  .returns("nothing");

// AURA1435 and AURA1631: a receipt follows the last message, and the optional one has a schema.
const order = choreography("order", { ...head, session: "Note? . Pay . Receipt" })
  .send("Note", { by: "buyer", to: "bank", schema, onTimeout: "absent" })
  .send("Pay", { by: "buyer", to: "bank", schema, once: true });
order.broadcast("Receipt", { by: "bank" }).returns("nothing");
expectError(order.broadcast("Receipt", { by: "bank", onTimeout: "absent" }));

// AURA1324 and AURA1329: the cancellation interrupts, and the payment closes with the wait.
choreography("stay", { ...dated, session: "first ( Pay . Due || Cancel )" })
  .parallel(
    "Pay || Cancel",
    {
      Pay: (b) =>
        b
          .broadcast("Pay", { by: "buyer", schema, until: ({ params }) => params.due })
          .wait("Due", { at: "shop", until: ({ params }) => params.due }),
      Cancel: (b) => b.broadcast("Cancel", { by: "buyer", schema, interrupts: true }),
    },
    { first: "shop" },
  )
  .returns("nothing");

// AURA1432: the refund follows an optional step, and sees whether that came.
choreography("deposit", { ...head, session: "Deposit . Leave? . Refund" })
  .broadcast("Deposit", { by: "shop", schema, commits: true })
  .broadcast("Leave", { by: "buyer", schema, onTimeout: "absent" })
  .broadcast("Refund", {
    by: "shop",
    schema,
    once: true,
    payload: ({ Leave }) => (expectAssignable<typeof Leave>(undefined), Leave ?? 0),
  })
  .returns("nothing");

// AURA1606, AURA1810 and AURA1811: a duration with a unit, a date in UTC, and the clock in `accept`.
choreography("book", { ...head, session: "Book . Due" })
  .broadcast("Book", {
    by: "buyer",
    schema,
    within: "30s",
    accept: (at) => (at > Date.now() ? accepted : uncounted),
  })
  .wait("Due", { at: everyone, until: () => new Date(Date.UTC(2030, 0, 2)) })
  .returns("nothing");

// AURA1530 to AURA1533: one name, a release by another choreography, and a lease that outlasts the wait.
const lockHead = { roles: { holder: one }, session: "Mark", within: "1m" } as const;
const take = choreography("take", { ...lockHead, params: z.object({ lease: z.int() }) })
  .broadcast("Mark", { by: "holder" })
  .returns("nothing");
const give = choreography("give", lockHead).broadcast("Mark", { by: "holder" }).returns("nothing");
const door = { lock: "door", roles: { holder: "shop" } } as const;
const held = choreography("held", { ...head, session: "Take . Rest . Give" })
  .acquire("Take", { ...door, choreography: take, params: () => ({ lease: 600 }) })
  .wait("Rest", { at: "shop", epochs: "5m" });
held.release("Give", { ...door, choreography: give, params: () => ({}) }).returns("nothing");
expectError(
  held.release("Give", { ...door, lock: "bolt", choreography: give, params: () => ({}) }),
);

// AURA1630 and AURA1632: everyone waits for vetoes, and a deadline outlasts the step before it.
choreography("vote", {
  ...head,
  roles: { ...head.roles, voter: many },
  session: "Rest . Approve . Notify",
})
  .wait("Rest", { at: everyone, epochs: "2d", vetoedBy: "voter" })
  .send("Approve", { by: "shop", to: "bank", schema, within: "3d" })
  .send("Notify", { by: "bank", to: "buyer", schema, within: "4d" })
  .returns("nothing");

// AURA1809 and AURA1812: an allow comment is no option, and a step whose action is passed keeps its type.
choreography("price", {
  // @allow AURA1809
  ...head,
  session: "Price . Order",
})
  .broadcast("Price", { by: "shop", schema })
  .broadcast("Order", { by: "buyer", schema, payload: ({ Price }) => Price * 2 })
  .returns("Order");
