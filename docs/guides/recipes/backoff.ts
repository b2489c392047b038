/**
 * Exponential backoff. Both sides compute the pause, so neither has to announce it.
 */
import { choreography, everyone, one } from "aura-choreography/dsl";
import * as z from "zod";

export const retries = choreography("retries", {
  roles: { client: one, server: one },
  session: "rec Try { Ask . { Busy . Pause . Try | Answer } }",
  within: "5s",
})
  .rec("Try", { atMost: 5 }, (loop) =>
    loop.broadcast("Ask", { by: "client", schema: z.string() }).choice("Busy | Answer", {
      by: "server",
      branches: {
        Busy: (b) =>
          b
            .broadcast("Busy", { by: "server" })
            .wait("Pause", { at: everyone, epochs: ({ turn }) => 2 ** turn })
            .again("Try"),
        Answer: (b) => b.broadcast("Answer", { by: "server", schema: z.string() }),
      },
    }),
  )
  .returns("Answer");
