/**
 * The inputs and action contexts of the link protocol. A *link* is a secret that two accounts agree
 * on by threshold Diffie–Hellman, after exchanging *offers* with their signed public keys. Each
 * account runs its own session, among its own devices.
 */
import { ProtocolError } from "../../dsl/index.ts";
import type { ActionContext, Collected, Verdict } from "../../dsl/index.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Asking } from "../approval.ts";
import { heldKey } from "../shared-key.ts";
import type { AboutKey, KeyShare } from "../shared-key.ts";
import type { AskForLink, DescribeLink, EvaluateLink } from "./events.ts";
import type { SignedOffer } from "./offer.ts";
import type { Link } from "./secret.ts";

/**
 * The coordinator's private request to link with another account. Only the account's devices learn
 * who the peer is.
 */
export interface LinkRequest {
  /** The secret that `drawEphemeral` returned for this account's own offer. */
  readonly ephemeral: Uint8Array;
  /** The other account's signed offer, with its public keys for this link. */
  readonly offer: SignedOffer;
  /** The other account's Ed25519 group key. Obtain it from a trusted source, not from the offer. */
  readonly groupKey: Uint8Array;
  /** Stores the link. Called before the session ends; erase `ephemeral` afterwards. */
  readonly save: (link: Link) => Awaitable<void>;
}

/** A request to help link with another account, as passed to `policy.link`. @tier advanced */
export interface Linking {
  /** Hex id that the other account gave in its offer. It proves nothing: decide by `groupKey`. */
  readonly peer: string;
  /**
   * The Ed25519 key that signed the other account's offer. The policy must decide whether it really is that account's.
   */
  readonly groupKey: Uint8Array;
  /** Id of the device that asks, and that learns the secret. */
  readonly coordinator: string;
  /** The session's id, in hex. It is the same if the question is repeated after a restart. */
  readonly session: string;
  /** The current epoch on this device's clock. */
  readonly epoch: number;
}

/** A device's private inputs to a link session. @tier advanced */
export interface LinkDevice {
  /** This device's share of the account's `link` key. */
  readonly key: KeyShare;
  /** Unix time, in seconds. */
  readonly now: () => number;
  /** Decides whether this device applies its share to help make the link. */
  readonly approve: (linking: Linking, asking: Asking) => Awaitable<Verdict>;
  /**
   * The other account's offer, and this account's ephemeral secret. Only the coordinator passes
   * them.
   */
  readonly request?: LinkRequest;
}

/** The context that every action of a link session receives. */
export type LinkContext = ActionContext<
  AboutKey,
  LinkDevice,
  Participants<"coordinator", "participant">
>;

export interface Asked extends LinkContext {
  readonly Ask: AskForLink;
}

export interface Described extends Asked {
  readonly Describe: DescribeLink;
}

export interface Evaluated extends Asked {
  readonly Evaluate: Collected<EvaluateLink>;
}

/**
 * Returns this device's share of the `link` key. The peer chooses the element that the share is
 * applied to, so a key with any other purpose is refused.
 * @throws ProtocolError `InvalidInput` for another key, and the errors of `heldKey`
 */
export function linkKey(context: Pick<LinkContext, "self" | "params" | "device">): KeyShare {
  const key = heldKey(context);
  const { keyset } = key.publicPackage;
  if (keyset === "link") return key;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the key set '${keyset}' cannot be used for links`,
    todo: "Generate a key with makeKey('link', …), and use it only for links",
    where: { device: context.self },
  });
}
