/**
 * First responder. `atLeast: 1`, with `any` in the session type, continues with the fastest member. Here a door opens
 * for its owner, or for any two other keepers. Each iteration takes one `Yes`, and the door's `"More | Open"` action
 * decides whether that is enough. `More` lists the keepers so far. A keeper that finds itself in `last.More` should
 * wait for its `signal` instead of answering again.
 */
import { choreography, many, one, type } from "aura-choreography/dsl";
import * as z from "zod";

export const entry = choreography("entry", {
  roles: { door: one, keeper: many },
  session: "rec Next { Yes{any p ∈ keeper} . { More . Next | Open } }",
  within: "1m",
})
  .rec("Next", { atMost: 2, last: type<{ More: string[] }>() }, (loop) =>
    loop
      .collect("Yes", { by: "keeper", schema: z.literal(true), atLeast: 1 })
      .choice("More | Open", {
        by: "door",
        branches: {
          More: (b) =>
            b.broadcast("More", { by: "door", schema: z.array(z.string()) }).again("Next"),
          Open: (b) => b.broadcast("Open", { by: "door" }),
        },
      }),
  )
  .returns("nothing");
