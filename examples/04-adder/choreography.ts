/** A loop. Each iteration's values end with it, except those named in `last`, which the next one can read. */
import { choreography, one, type } from "aura-choreography/dsl";
import * as z from "zod";

export const adder = choreography("adder", {
  roles: { client: one, server: one },
  session: "rec Next { { Add . Sum . Next | Done . Total } }",
  within: "30s",
})
  // Every loop has a bound, so every session ends.
  .rec("Next", { atMost: 100, last: type<{ Sum: number }>() }, (loop) =>
    loop.choice("Add | Done", {
      by: "client",
      branches: {
        Add: (b) =>
          b
            .send("Add", { by: "client", to: "server", schema: z.int() })
            .send("Sum", { by: "server", to: "client", schema: z.int() })
            .again("Next"),
        Done: (b) =>
          b
            .send("Done", { by: "client", to: "server" })
            .send("Total", { by: "server", to: "client", schema: z.int() }),
      },
    }),
  )
  .returns("Total");
