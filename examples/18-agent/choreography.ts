/** A chat with a model that streams its answer. The user can interrupt it, and the conversation continues. */
import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";

export const agent = choreography("agent", {
  roles: { user: one, model: one },
  session:
    "rec Chat { Prompt . first ( Stop || rec Answer { { Token . Answer | Done } } ) . Chat }",
  within: "2m",
})
  .rec("Chat", { until: "cancelled" }, (chat) =>
    chat
      .broadcast("Prompt", { by: "user", schema: z.string(), within: "1h" })
      .parallel(
        "Stop || Token",
        {
          Stop: (block) =>
            block.broadcast("Stop", {
              // @allow AURA1631: the user passes `ask`. Without an action, it would be sent at once.
              by: "user",
              interrupts: true,
            }),
          Token: (block) =>
            block.rec("Answer", { atMost: 10_000 }, (answer) =>
              answer.choice("Token | Done", {
                by: "model",
                branches: {
                  Token: (b) =>
                    b.broadcast("Token", { by: "model", schema: z.string() }).again("Answer"),
                  Done: (b) => b.broadcast("Done", { by: "model" }),
                },
              }),
            ),
        },
        // If Stop and Done cross, the model records which came first, and both sides go by that.
        { first: "model" },
      )
      .again("Chat"),
  )
  .returns("nothing");
