/**
 * Finds the finished key management sessions that no account operation looks for any more, because later changes
 * have superseded them. A device archives them, so that its memory and its start follow the present keys, and not
 * their history. Sessions with guardians are not among them: a recovery may need one after any number of changes.
 */
import {
  genesisProtocol,
  protectedResharingProtocol,
  resharingProtocol,
} from "../../../../protocols/index.ts";
import { earlierKeys } from "../../../../protocols/kept-shares.ts";
import { keyPlan } from "../../../../protocols/key-change/context.ts";
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { protectedParams, resharingParams } from "../../../../protocols/resharing/context.ts";
import { isOver } from "../../../../runtime/account/sessions.ts";
import type { SessionState } from "../../../../runtime/account/sessions.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { fits } from "../../../../runtime/schema.ts";
import { sessionOn } from "../../../../runtime/session/journal/opened-session.ts";

/** Returns a test that holds for the ledger's present state. */
export function supersededTest(ledger: Ledger): (session: SessionState) => boolean {
  const isOldPackage = twiceFollowed(ledger, "packageHash");
  const isOldKey = twiceFollowed(ledger, "groupKey");
  const { members, former } = ledger.state.constitution;
  const guardians = [...members, ...former].filter(({ kind }) => kind === "guardian");
  const openPlans = recentSessions(ledger).filter(
    (session) => session.protocol === keyChangeProtocol.name && !isOver(session),
  );
  // Guardians are chosen by the plans that entrust a key, and by the latest plan that generated it.
  const isOldPlan = ({ operation, keys }: KeyPlan): boolean =>
    operation !== "entrust" &&
    keys.every(({ before }) =>
      operation === "replace" ? isOldKey(before?.groupKey) : isOldPackage(before?.packageHash),
    );
  return ({ id, protocol, participants, expires }) => {
    const params = sessionOn(ledger, id)?.params;
    if (protocol === keyChangeProtocol.name) return fits(keyPlan, params) && isOldPlan(params);
    const players = new Set(Object.values(participants).flat());
    if (guardians.some((guardian) => players.has(guardian.id))) return false;
    switch (protocol) {
      // A plan that resumes finds its key generation by their common expiry.
      case genesisProtocol.name:
        return openPlans.every((plan) => plan.expires !== expires);
      case resharingProtocol.name:
        return fits(resharingParams, params) && isOldPackage(params.packageHash);
      case protectedResharingProtocol.name:
        return fits(protectedParams, params) && isOldPackage(params.key.packageHash);
      default:
        return false;
    }
  };
}

/**
 * Returns true if the key that a plan generated has been replaced so often that a later plan may be archived. What
 * this device has answered to that one is then unknown.
 */
export function mayHideLaterPlan(
  ledger: Ledger,
  { keyset, before }: KeyPlan["keys"][number],
): boolean {
  const isOldKey = twiceFollowed(ledger, "groupKey");
  if (before !== undefined) return isOldKey(before.groupKey);
  return earlierKeys(ledger.state).some((key) => key.keyset === keyset && isOldKey(key.groupKey));
}

/**
 * Returns a test for the values of a key's field that two others have followed. A session names the value that it
 * started from, so the one that made the present value does not pass.
 */
function twiceFollowed(
  { state }: Ledger,
  field: "packageHash" | "groupKey",
): (value: Uint8Array | undefined) => boolean {
  const newestFirst = new Map<string, Set<string>>();
  for (const key of [...state.constitution.keys, ...earlierKeys(state)])
    getOrMake(newestFirst, key.keyset, () => new Set()).add(toHex(key[field]));
  const old = new Set([...newestFirst.values()].flatMap((values) => [...values].slice(2)));
  return (value) => value !== undefined && old.has(toHex(value));
}
