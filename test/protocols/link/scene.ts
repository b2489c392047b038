/** Two accounts that are to be linked, each with a link key that its devices share and a group that signs. */
import { accepted } from "../../../dsl/index.ts";
import { aboutKey, linkProtocol, linkStatement, statementBytes } from "../../../protocols/index.ts";
import { drawEphemeral, sideOf } from "../../../protocols/link/offer.ts";
import type { Link, LinkDevice } from "../../../protocols/index.ts";
import type { LinkOffer, SignedOffer } from "../../../protocols/link/offer.ts";
import type { LinkRequest } from "../../../protocols/link/context.ts";
import { dealTrialKey } from "../../../protocols/trial-dealer.ts";
import type { TrialKey } from "../../../protocols/trial-dealer.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { found } from "../../runtime/stage.ts";

export interface Side {
  readonly members: readonly string[];
  readonly key: TrialKey;
  readonly ephemeral: Uint8Array;
  readonly groupKey: Uint8Array;
  readonly offer: SignedOffer;
  /** Signs another offer. */
  readonly sign: (offer: LinkOffer) => SignedOffer;
}

/** An account, by the letter that its id is made of. One signature key stands for its group. */
export function sideFor(
  letter: string,
  members: readonly string[],
  threshold: number,
  link = "first",
): Side {
  const account = letter.repeat(64);
  const random = seededEntropy("link", letter);
  const key = dealTrialKey({ account, members, threshold, keyset: "link" }, random);
  const group = signatures.keyPair(random(32));
  const ephemeral = drawEphemeral(seededEntropy("link", letter, link));
  const sign = (offer: LinkOffer): SignedOffer => {
    const signature = signatures.sign(group.secretKey, statementBytes(linkStatement(offer)));
    return { ...offer, signature };
  };
  const offer = sign({ ...sideOf(key.publicPackage, ephemeral), until: 1000 });
  return { members, key, ephemeral, groupKey: group.publicKey, offer, sign };
}

/** What the first device of a side asks for, to be linked with another. */
export function requestFor(
  { ephemeral }: Side,
  { offer, groupKey }: Pick<Side, "offer" | "groupKey">,
  save: LinkRequest["save"] = () => undefined,
): LinkRequest {
  return { ephemeral, offer, groupKey, save };
}

export const willing: Pick<LinkDevice, "now" | "approve"> = {
  now: () => 0,
  approve: () => accepted,
};

/** Links one side with the other: what its first device has then. */
export async function linked(
  side: Side,
  other: Pick<Side, "offer" | "groupKey">,
  device: Partial<LinkDevice> = {},
): Promise<Link & { readonly confirmation: Uint8Array }> {
  const { members, key } = side;
  const saved: Link[] = [];
  const request = requestFor(side, other, (link) => void saved.push(link));
  const { result } = await fleet(...members).play(linkProtocol, {
    participants: { coordinator: found(members[0]), participant: members },
    params: aboutKey(key.publicPackage),
    inputs: (id) => ({ ...willing, key: key.shareOf(id), request, ...device }),
  });
  return { ...found(saved[0]), confirmation: result.confirmation };
}
