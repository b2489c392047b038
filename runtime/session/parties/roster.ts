/** The members of a private ledger. */
import { accountRoster } from "../../account/authority.ts";
import type { AccountRoster } from "../../account/authority.ts";

export interface Party {
  readonly id: string;
  /** Ed25519. */
  readonly key: Uint8Array;
  readonly sealingKey?: Uint8Array | undefined;
}

/** The name by which a session refers to each party's only sealing key. */
export const PARTY_KEY = "party";

export function rosterOf(parties: readonly Party[]): AccountRoster {
  return accountRoster(parties.map(({ id, key }) => ({ id, kind: "device", signingKey: key })));
}
