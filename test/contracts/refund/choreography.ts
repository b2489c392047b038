/** A claim that is paid in instalments. Each role has a value that some other role must not see. */
import { choreography, one, type } from "../../../dsl/index.ts";
import { boolean, integer, record, text } from "../../../runtime/schema.ts";

export const refund = choreography("refund", {
  roles: { employee: one, manager: one, finance: one, provider: one },
  session:
    "Account . Budget . Review . Approve . Payout . rec Rest { Settled . { More . Rest | Done } }",
  params: record({ cents: integer() }),
  within: "7d",
  sealed: false,
})
  .send("Account", { by: "employee", to: "finance", schema: text(), sealed: true })
  .local("Budget", { at: "finance", result: type<string>() })
  .send("Review", { by: "finance", to: "manager", schema: text() })
  .send("Approve", { by: "manager", to: "finance", schema: text() })
  .send("Payout", { by: "finance", to: "provider", schema: text(), once: true })
  .rec("Rest", { atMost: 4 }, (loop) =>
    loop
      .send("Settled", {
        by: "provider",
        to: "finance",
        schema: record({ transfer: text(), isLast: boolean() }),
      })
      .choice("More | Done", {
        by: "finance",
        branches: {
          More: (b) => b.broadcast("More", { by: "finance" }).again("Rest"),
          Done: (b) =>
            b.broadcast("Done", {
              by: "finance",
              schema: record({ account: text(), approval: text(), payout: text() }),
            }),
        },
      }),
  )
  .returns("Done");
