/**
 * Secret fields. `secret` keeps a key out of broadcasts and logs. Without `sealed: true` this does not compile. The
 * holder's action reads the key as `Key.key.reveal()`, and logging `Key` shows `[secret]`.
 */
import { choreography, one, type } from "aura-choreography/dsl";
import { secret } from "aura-choreography/runtime/schema";
import * as z from "zod";

export const handover = choreography("handover", {
  roles: { issuer: one, holder: one },
  session: "Key . Stored",
  within: "30s",
})
  .send("Key", {
    by: "issuer",
    to: "holder",
    schema: z.object({ name: z.string(), key: secret(z.string().min(32)) }),
    sealed: true,
  })
  .local("Stored", { at: "holder", result: type<boolean>() })
  .returns("nothing");
