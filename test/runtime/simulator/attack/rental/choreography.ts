/** A rental with a sealed secret, a branch that honest runs do not take, and a called contract that has a loop. */
import { accepted, choreography, many, one, rejected } from "../../../../../dsl/index.ts";
import type { Secret } from "../../../../../dsl/model/secret.ts";
import { integer, record, secret, text } from "../../../../../runtime/schema.ts";

export const stay = choreography("stay", {
  roles: { tenant: many, owner: one },
  session: "rec Nights { { Charge . Nights | Leave } } . Dispute*",
  within: "1m",
})
  .rec("Nights", { atMost: 5 }, (night) =>
    night.choice("Charge | Leave", {
      by: "owner",
      decide: ({ turn }) => (turn < 2 ? "Charge" : "Leave"),
      branches: {
        Charge: (b) =>
          b
            .broadcast("Charge", {
              by: "owner",
              schema: integer(),
              payload: () => 100,
              accept: (cents) => (cents === 100 ? accepted : rejected("WrongPrice", "not 100")),
            })
            .again("Nights"),
        Leave: (b) => b.broadcast("Leave", { by: "owner" }),
      },
    }),
  )
  .collect("Dispute", {
    by: "tenant",
    schema: record<{ cents: number }>({ cents: integer() }),
    atLeast: "all",
    accept: ({ cents }) => (cents >= 0 ? accepted : rejected("Negative", "below zero")),
  })
  .returns("Dispute");

export const rental = choreography("rental", {
  roles: { host: one, guest: many },
  session: "Code . { Welcome | Refuse } . Stay",
  within: "1m",
})
  .send("Code", {
    by: "host",
    to: "guest",
    schema: record<{ pin: Secret<string> }>({ pin: secret(text()) }),
    sealed: true,
    accept: ({ pin }, { self }) =>
      pin.reveal() === `pin of ${self}` ? accepted : rejected("WrongPin", "not this guest's"),
  })
  .choice("Welcome | Refuse", {
    by: "host",
    decide: () => "Welcome",
    branches: {
      Welcome: (b) => b.broadcast("Welcome", { by: "host" }),
      Refuse: (b) => b.broadcast("Refuse", { by: "host", schema: text(), payload: () => "no" }),
    },
  })
  .call("Stay", {
    choreography: stay,
    roles: { tenant: "guest", owner: "host" },
    params: () => ({}),
  })
  .returns("Stay");
