/**
 * The interface and key checks for events that the account signs as a group, with its threshold
 * key.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Constitution } from "../../account/constitution.ts";
import { edwardsOf } from "../../crypto/edwards.ts";
import { equalBytes } from "../../crypto/hash.ts";
import type { GroupEvent, GroupSigned } from "../../event/group-signed.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { Task } from "../../task.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { waitUntil } from "../../time/wait-until.ts";
import type { SessionWait } from "../../wait/aborts.ts";

/** Makes threshold signatures with the devices of an account. */
export interface Group {
  /**
   * Signs {@link groupEventBytes} with the key that the session names. If this device earlier asked for a different
   * payload in the same slot, the result is that payload, because signers approve only one.
   *
   * @param signal fires when the signature is no longer needed
   * @param judge the only device that runs the step's `accept`, if there is one: its approval is required
   * @throws ProtocolError if too few devices sign
   */
  readonly sign: (
    event: GroupEvent,
    session: Session,
    signal: AbortSignal,
    judge?: string,
  ) => Awaitable<GroupSigned>;
}

export interface ApprovalRequest {
  readonly event: GroupEvent;
  readonly session: Session;
  readonly judge: string | undefined;
  readonly wait: SessionWait;
}

/** A group that asks its devices inside the author's task, so that a simulation stays deterministic. */
export interface PollingGroup extends Group {
  /**
   * Waits until enough devices have approved the event.
   * @throws ProtocolError if too few devices approve
   */
  readonly awaitApproval: (request: ApprovalRequest) => Task<void>;
}

/** The name of the account's key set that signs events. */
const signingKeyset = "sig";

/** Checks whether the group signs any step, including the steps of calls. */
export function hasGroupSteps(scripts: readonly Script[]): boolean {
  return nodesWithin(scripts).some(
    (node) => "event" in node && node.event.authorization === "threshold",
  );
}

/**
 * Returns the group key for a new session of these scripts, or `undefined` if the group signs no
 * step.
 * @throws ProtocolError `InvalidState` if the account has no signing key
 */
export function groupKeyFor(
  scripts: readonly Script[],
  constitution: Pick<Constitution, "keys">,
): Uint8Array | undefined {
  if (!hasGroupSteps(scripts)) return undefined;
  const key = groupKeyOf(constitution);
  if (key !== undefined) return key;
  throw new ProtocolError({
    code: "InvalidState",
    what: `a step needs a threshold signature, but the account has no key '${signingKeyset}'`,
    todo: "Make it once: AccountDevice.makeKey does, or a genesis and AccountKeeper.change({ keys })",
  });
}

/** Returns the account's current Ed25519 group key. */
function groupKeyOf({ keys }: Pick<Constitution, "keys">): Uint8Array | undefined {
  const shared = keys.find(({ keyset }) => keyset === signingKeyset);
  return shared === undefined ? undefined : edwardsOf(shared.groupKey);
}

/** The epochs to wait for a key that the session's opener knew before this device did. */
const KEY_WAIT_EPOCHS = 10;

/**
 * Returns a reason to decline the session if its group key is not the account's, because its opener
 * could hold that key alone.
 */
export async function groupKeyFault(
  { groupKey }: Pick<Session, "groupKey">,
  { ledger, time }: { readonly ledger: Ledger; readonly time: TimeSource },
): Promise<string | undefined> {
  if (groupKey === undefined) return undefined;
  const isKnown = (): boolean => {
    const known = groupKeyOf(ledger.state.constitution);
    return known !== undefined && equalBytes(known, groupKey);
  };
  if (isKnown()) return undefined;
  await waitUntil(isKnown, {
    watch: (wake) => ledger.subscribe(wake, { session: ledger.account }),
    deadline: { time, epoch: time.epoch() + KEY_WAIT_EPOCHS },
  });
  return isKnown() ? undefined : "the session's group key is not the account's";
}
