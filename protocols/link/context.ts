/** What a linking session is about, and what each device brings to it. */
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

/** What the coordinator brings. With whom the account is linked is between its devices. */
export interface LinkRequest {
  /** What `drawEphemeral` gave for this account's own offer. */
  readonly ephemeral: Uint8Array;
  readonly offer: SignedOffer;
  /** The Ed25519 key of the other account's group: known from elsewhere, and not from the offer. */
  readonly groupKey: Uint8Array;
  /** Keeps the link, before the session is over. Then erase `ephemeral`. */
  readonly save: (link: Link) => Awaitable<void>;
}

/** A request to help link with another account, as passed to `policy.link`. */
export interface Linking {
  /** Hex id of the other account. */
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

/** Private: stays on its device. */
export interface LinkDevice {
  /** Of the key set `link`. */
  readonly key: KeyShare;
  /** Unix time, in seconds. */
  readonly now: () => number;
  readonly approve: (linking: Linking, asking: Asking) => Awaitable<Verdict>;
  /** Of the coordinator alone. */
  readonly request?: LinkRequest;
}

/** What an action needs before anything has happened. */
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
 * The share that this device uses. Whoever is linked with chooses what it is used on: so it is never that of a key which
 * is there for something else.
 *
 * @throws ProtocolError `InvalidInput` where it is, and as `heldKey`
 */
export function linkKey(context: Pick<LinkContext, "self" | "params" | "device">): KeyShare {
  const key = heldKey(context);
  const { keyset } = key.publicPackage;
  if (keyset === "link") return key;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the key set '${keyset}' is not there for links`,
    todo: "Generate a key with makeKey('link', …), and use it only for links",
    where: { device: context.self },
  });
}
