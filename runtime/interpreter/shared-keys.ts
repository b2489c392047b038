/** Builds `keys`, the public side of a session's threshold keys, for every context of its choreography. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { PublicPackage, SharedKey } from "../../dsl/model/keys.ts";
import { weightIn } from "../crypto/secret-sharing.ts";
import { detached } from "../event/detached.ts";
import { peerText } from "../event/peer-text.ts";
import { deviceNameOf } from "../event/pinned-keys.ts";
import type { PinnedKeys } from "../event/pinned-keys.ts";
import { getOrMake } from "../get-or-make.ts";

type Keys = Readonly<Record<string, unknown>>;

const built = new WeakMap<object, { readonly keys: Keys }>();

/** For each error of a call about a participant without a share, that participant. */
const nonHolders = new WeakMap<ProtocolError, string>();

/** Checks whether a function threw because it asked for the number or verifying share of this participant, which has none. */
export function isNonHolderError(error: unknown, participant: string): boolean {
  return error instanceof ProtocolError && nonHolders.get(error) === participant;
}

/** Returns the context's field `keys`, or no field if the session has no keys. */
export function keysField(session: PinnedKeys): { readonly keys?: Keys } {
  if (session.keys === undefined) return {};
  return getOrMake(built, session.keys, () => ({ keys: keysWith(session, refuseShare) }));
}

/**
 * Builds `keys` with a way to read the shares. `share` is not enumerable, so that a key can be
 * copied, logged or returned without it.
 */
export function keysWith(session: PinnedKeys, readShare: (key: PublicPackage) => Uint8Array): Keys {
  const entries = Object.entries(session.keys ?? {}).map(([name, shared]) => {
    const share = { get: () => readShare(shared) };
    const key = Object.defineProperties(sharedKey(session, shared), { share });
    return [name, Object.freeze(key)] as const;
  });
  return Object.freeze(Object.fromEntries(entries));
}

function sharedKey(session: PinnedKeys, shared: PublicPackage): Record<keyof SharedKey, unknown> {
  const { keyset, members, threshold, verifyingShares } = shared;
  const memberNumber: SharedKey["memberNumber"] = (holder) => {
    const number = members.indexOf(deviceNameOf(session, holder)) + 1;
    if (number > 0) return number;
    const error = invalid(
      `${typeof holder === "string" ? peerText(holder) : "the argument"} holds no share of the key ${keyset}`,
      `Pass a participant's id, such as self or author, and give such roles only to ${members.join(", ")}`,
    );
    nonHolders.set(error, holder);
    throw error;
  };
  const verifyingShare: SharedKey["verifyingShare"] = (holder) =>
    Uint8Array.from(verifyingShares[memberNumber(holder) - 1] ?? []);
  const lagrange: SharedKey["lagrange"] = (holder, quorum) => {
    const numbers = quorum.map((each) =>
      memberNumber(typeof each === "string" ? each : each.author),
    );
    // Too few shares would interpolate a wrong value without any error.
    if (numbers.length < threshold)
      throw invalid(
        `the quorum has ${numbers.length} of the ${threshold} shares that the key ${keyset} needs`,
        `Name at least ${threshold} holders as participants, and give the collect an atLeast of "all" or the key's threshold`,
      );
    if (new Set(numbers).size < numbers.length || !numbers.includes(memberNumber(holder)))
      throw invalid(
        `the quorum lacks ${peerText(holder)}, or names a holder twice`,
        "Pass each holder whose contribution you combine, once",
      );
    return weightIn(numbers, memberNumber(holder));
  };
  return {
    // Each read gets a copy, because bytes cannot be frozen.
    get publicPackage() {
      return detached(shared);
    },
    isHolder: (participant: string) => members.includes(deviceNameOf(session, participant)),
    memberNumber,
    verifyingShare,
    lagrange,
  };
}

function refuseShare({ keyset }: PublicPackage): never {
  throw invalid(
    `the share of the key ${keyset} exists only in a role's own actions`,
    "Read it in a payload or a local step of one role. Elsewhere, use publicPackage or verifyingShare",
  );
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
