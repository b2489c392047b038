/**
 * A recovery session reshares a key. If the guardians hold none, it reshares a *stand-in*: a public
 * sharing among the guardians that the constitution names. Its hash binds them and their threshold,
 * and their signatures are the authority for the recovery.
 */
import type { KeyShare } from "../../../protocols/index.ts";
import { memberNumber, packageHash, publicPackageOf } from "../../../protocols/shared-key.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { scalars } from "../../../runtime/crypto/ristretto.ts";
import { commitmentsTo, shareAt } from "../../../runtime/crypto/secret-sharing.ts";
import type { AccountContext } from "./context.ts";
import { isReachable } from "./sharing.ts";

/** The name of the stand-in, which `policy` is also shown for `entrust([], …)`. No key can have it. */
export const ACCOUNT_DATA = "account data";

/** Returns this guardian's share, unless the constitution leaves it out or has too few guardians left. */
export function standInShare({ ledger, device }: AccountContext): KeyShare | undefined {
  const named = ledger.state.constitution.guardians;
  if (!isReachable(named) || !named.members.includes(device.id)) return undefined;
  const { members, threshold } = named;
  const polynomial = Array.from({ length: threshold }, () => scalars.ONE);
  const about = { account: ledger.account, keyset: ACCOUNT_DATA, members };
  const publicPackage = publicPackageOf(about, commitmentsTo(polynomial));
  return { publicPackage, secret: shareAt(polynomial, memberNumber(publicPackage, device.id)) };
}

/** Returns this guardian's share of the package that a recovery reshares. */
export async function shareToDeal(
  context: AccountContext,
  hash: Uint8Array,
): Promise<KeyShare | undefined> {
  const share = (await context.shares.of(hash)) ?? standInShare(context);
  return share && equalBytes(packageHash(share.publicPackage), hash) ? share : undefined;
}
