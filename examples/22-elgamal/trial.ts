/** The fixture for `aura simulate`, `aura attack` and `aura explore`. */
import { trialOf } from "aura-choreography/testing";
import { decrypt } from "./generated/decrypt.protocol.ts";
import { partialOf } from "./holder.ts";
import { encrypt } from "./reader.ts";

export const trial = trialOf({
  scripts: decrypt.scripts,
  begin: ({ dealKey, random }) => ({ params: encrypt(dealKey("vault").groupKey, "fern", random) }),
  holds: (ends) =>
    ends.some(({ result }) => result !== undefined && result !== "fern")
      ? "the reader got a wrong plaintext"
      : undefined,
  cheaters: {
    holder: {
      "proves another share": {
        Partial: (_, { Request, session, entropy }) =>
          partialOf(new Uint8Array(32).fill(1), Request, session, entropy("forgery")),
      },
    },
  },
});
