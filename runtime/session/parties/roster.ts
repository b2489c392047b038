/**
 * Builds the roster (the initial list of members and keys) for the ledger of a session between
 * parties that share no account, such as a server and its clients.
 */
import { accountRoster } from "../../account/authority.ts";
import type { AccountRoster } from "../../account/authority.ts";
import { boundedCache } from "../../bounded-cache.ts";
import { toHex } from "../../crypto/hash.ts";

export interface Party {
  readonly id: string;
  /** The party's Ed25519 public key. */
  readonly key: Uint8Array;
  readonly sealingKey?: Uint8Array | undefined;
}

/** The name by which a session refers to each party's only sealing key. */
export const PARTY_KEY = "party";

/**
 * Rosters are cached, because a server has the same one in all of its workflows, or one for each
 * size of a family.
 */
const rosters = /* @__PURE__ */ boundedCache<AccountRoster>(32);

export function rosterOf(parties: readonly Party[]): AccountRoster {
  return rosters.getOrMake(JSON.stringify(parties.map(({ id, key }) => [id, toHex(key)])), () =>
    accountRoster(parties.map(({ id, key }) => ({ id, kind: "device", signingKey: key }))),
  );
}
