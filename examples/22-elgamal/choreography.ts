/** Threshold decryption: any quorum of the key's holders lets a reader open one ciphertext. */
import { accepted, choreography, many, one, rejected } from "aura-choreography/dsl";
import * as z from "zod";
import { partialOf } from "./holder.ts";
import { bytes, isPoint, isProven } from "./proof.ts";
import { blind, open } from "./reader.ts";

export const decrypt = choreography("decrypt", {
  roles: { reader: one, holder: many },
  session: "Request . Partial* . Plaintext",
  params: z.object({ point: bytes.refine(isPoint), box: bytes }),
  keys: ["vault"],
  within: "1h",
})
  .broadcast("Request", {
    by: "reader",
    schema: bytes.refine(isPoint),
    payload: ({ params, entropy }) => blind(params.point, entropy("blind")),
  })
  .collect("Partial", {
    by: "holder",
    atLeast: ({ keys }) => keys.vault.publicPackage.threshold,
    schema: z.object({ point: bytes, challenge: bytes, response: bytes }),
    payload: ({ keys, Request, session, entropy }) =>
      partialOf(keys.vault.share, Request, session, entropy("nonce", Request)),
    accept: (partial, { keys, author, Request, session }) =>
      isProven(partial, keys.vault.verifyingShare(author), Request, session)
        ? accepted
        : rejected("BadProof", "the partial decryption does not match its author's share"),
  })
  .local("Plaintext", {
    at: "reader",
    action: ({ keys, params, Partial, entropy }) =>
      open(params, Partial, keys.vault, entropy("blind")),
  })
  .returns({ reader: "Plaintext" });
