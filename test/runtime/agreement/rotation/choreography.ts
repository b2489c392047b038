/** An issuer hands out a key in each iteration. Both sides carry the previous one in `last`. */
import { z } from "zod";
import { choreography, one, type } from "../../../../dsl/index.ts";
import { secret } from "../../../../runtime/schema.ts";
import type { Secret } from "../../../../runtime/schema.ts";

export const rotation = choreography("rotation", {
  roles: { issuer: one, holder: one },
  session: "rec Next { Key . Kept . Rest . { More . Next | Done } }",
  within: 20,
})
  .rec(
    "Next",
    { atMost: 3, last: type<{ Key: { key: Secret<string> }; Kept: Secret<string> }>() },
    (loop) =>
      loop
        .send("Key", {
          by: "issuer",
          to: "holder",
          schema: z.object({ key: secret(z.string()) }),
          sealed: true,
        })
        .local("Kept", { at: "holder", result: secret(z.string()), once: true })
        .wait("Rest", { at: "holder", epochs: 2 })
        .choice("More | Done", {
          by: "holder",
          branches: {
            More: (b) => b.broadcast("More", { by: "holder" }).again("Next"),
            Done: (b) => b.broadcast("Done", { by: "holder" }),
          },
        }),
  )
  .returns("nothing");
