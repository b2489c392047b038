/** The order of the steps, and the places where a share exists. */
import { choreography, everyone, many, one } from "aura-choreography/dsl";
import { expectError, expectType } from "tsd";
import { bytes } from "./proof.ts";

const start = choreography("decrypt", {
  roles: { reader: one, holder: many },
  session: "Request . Partial* . Plaintext",
  keys: ["vault"],
  within: "1h",
});
const asked = start.broadcast("Request", { by: "reader" });
const answered = asked.collect("Partial", {
  by: "holder",
  atLeast: 2,
  schema: bytes,
  payload: ({ keys, self }) => {
    expectType<Uint8Array>(keys.vault.share); // a holder's own action has its share
    return keys.vault.verifyingShare(self);
  },
});
answered.local("Plaintext", { at: everyone, action: ({ keys }) => keys.vault.publicPackage });

// No answer before the request, no plaintext without the answers, and no share that all could read.
expectError(start.collect("Partial", { by: "holder", atLeast: 2, schema: bytes }));
expectError(asked.local("Plaintext", { at: "reader", action: () => "" }));
expectError(answered.local("Plaintext", { at: everyone, action: ({ keys }) => keys.vault.share }));
