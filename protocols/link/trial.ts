/** Simulation fixture: a link with a single-device account, which must derive the same secret. */
import { accepted } from "../../dsl/index.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { scalars, times } from "../../runtime/crypto/ristretto.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { aboutKey } from "../shared-key.ts";
import { statementBytes } from "../signing/statement.ts";
import { dealTrialKey } from "../trial-dealer.ts";
import { drawEphemeral, linkScripts, linkStatement, sideOf } from "./index.ts";
import type { LinkSide } from "./index.ts";
import { linkOf } from "./secret.ts";

export const trial = trialOf({
  scripts: linkScripts,
  begin: (setting) => {
    const { devices, roster, threshold, random } = setting;
    const members = devices.map(({ id }) => id);
    const about = { account: roster.account, members, threshold, keyset: "link" };
    const key = dealTrialKey(about, random);
    const ephemeral = drawEphemeral(random);
    const { offer, groupKey, secretWith } = peerOf(random);
    const expected = secretWith(sideOf(key.publicPackage, ephemeral));
    const save = ({ secret }: { readonly secret: Uint8Array }): void => {
      if (!equalBytes(secret, expected))
        throw new Error("the two accounts computed different secrets");
    };
    return {
      participants: { ...participantsOf(linkScripts, setting), participant: members },
      params: aboutKey(key.publicPackage),
      inputs: ({ id }) => ({
        key: key.shareOf(id),
        now: () => 0,
        approve: () => accepted,
        request: { ephemeral, offer, groupKey, save },
      }),
    };
  },
});

/** Simulates the peer, a single-device account that offers a link. */
function peerOf(random: RandomBytes) {
  const about = { account: "b".repeat(64), members: ["peer"], threshold: 1, keyset: "link" };
  const key = dealTrialKey(about, random);
  const ephemeral = drawEphemeral(random);
  const group = signatures.keyPair(random(32));
  const own = { ...sideOf(key.publicPackage, ephemeral), until: 1 };
  const signature = signatures.sign(group.secretKey, statementBytes(linkStatement(own)));
  const { secret } = key.shareOf("peer");
  const by = (scalar: Uint8Array, element: Uint8Array) => times(element, scalars.fromBytes(scalar));
  return {
    offer: { ...own, signature },
    groupKey: group.publicKey,
    secretWith: (other: LinkSide): Uint8Array =>
      linkOf(own, other, by(secret, other.linkKey), by(ephemeral, other.ephemeral)).secret,
  };
}
