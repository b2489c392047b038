/** Events that the account's group signs: which key a session names for them, and who is asked for the signature. */
import type { Awaitable } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { AnyEvent } from "../../../dsl/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Constitution } from "../../account/constitution.ts";
import { edwardsOf } from "../../crypto/edwards.ts";
import { equalBytes } from "../../crypto/hash.ts";
import { readSigned } from "../../event/group-signed.ts";
import type { GroupEvent, GroupSigned } from "../../event/group-signed.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { accountSays } from "../../membership/account-says.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { answerOf } from "../../wait/answer.ts";
import { judgeOf } from "./drafts.ts";
import type { Task } from "../../task.ts";
import { lookingForAbort } from "../receive/quorum.ts";
import type { SessionWait } from "../receive/quorum.ts";

/** Has the devices of an account sign together. */
export interface Group {
  /**
   * The payload with the group's signature over {@link groupEventBytes}, by the key that the session names. Of a
   * device that asked for another content in that place before, that one: the others stand by it.
   *
   * @param signal fires when it is not wanted any more
   * @param judge the only device that runs the step's `accept`, if there is one: its approval is required
   * @throws ProtocolError where too few devices sign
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
  /** @throws ProtocolError if too few devices approve */
  readonly awaitApproval: (request: ApprovalRequest) => Task<void>;
}

/** The key set of the account whose key signs. */
const signingKeyset = "sig";

/** Whether the group signs any step, in a nested choreography too. */
export function isOfGroup(scripts: readonly Script[]): boolean {
  return nodesWithin(scripts).some(
    (node) => "event" in node && node.event.authorization === "threshold",
  );
}

/**
 * The key that a session of these scripts names; nothing where the group signs no step.
 *
 * @throws ProtocolError `InvalidState` for an account that has no such key
 */
export function groupKeyFor(
  scripts: readonly Script[],
  constitution: Pick<Constitution, "keys">,
): Uint8Array | undefined {
  if (!isOfGroup(scripts)) return undefined;
  const key = groupKeyOf(constitution);
  if (key !== undefined) return key;
  throw new ProtocolError({
    code: "InvalidState",
    what: `a step needs a threshold signature, but the account has no key '${signingKeyset}'`,
    todo: "Make it once: AccountDevice.makeKey does, or a genesis and AccountKeeper.change({ keys })",
  });
}

/** The account's Ed25519 key, as it is now. */
function groupKeyOf({ keys }: Pick<Constitution, "keys">): Uint8Array | undefined {
  const shared = keys.find(({ keyset }) => keyset === signingKeyset);
  return shared === undefined ? undefined : edwardsOf(shared.groupKey);
}

/** Epochs in which this device may still hear of a key that whoever opened a session had heard of. */
const patience = 10;

/** Why this device takes no part in a session: it names another key than the account has, and anybody could have it. */
export async function groupKeyFault(
  { groupKey }: Pick<Session, "groupKey">,
  { ledger, time }: { readonly ledger: Ledger; readonly time: TimeSource },
): Promise<string | undefined> {
  const isKnown = (): boolean => {
    const known = groupKeyOf(ledger.state.constitution);
    return groupKey === undefined || (known !== undefined && equalBytes(known, groupKey));
  };
  if (isKnown()) return undefined;
  const late = new AbortController();
  const cancel = time.at(time.epoch() + patience, () => late.abort());
  await accountSays(ledger, isKnown, late.signal);
  cancel();
  return isKnown() ? undefined : "the session's group key is not the account's";
}

interface Asking {
  readonly session: Session;
  readonly scripts?: ScriptsByRole;
  readonly group?: Group | PollingGroup | undefined;
  /** When the session is over, no signature is wanted. */
  readonly wait: SessionWait;
}

/**
 * Has the group sign an event that this device is about to write.
 *
 * @returns its payload as it is to stand on the ledger
 * @throws ProtocolError `InvalidState` where this device cannot ask the group, or gets no signature from it; what the
 *   group throws; and why the session is over, if it is
 */
export function* signedByGroup(
  type: AnyEvent,
  event: GroupEvent,
  { session, scripts = {}, group, wait }: Asking,
): Task<unknown> {
  const refused = (what: string, todo: string): ProtocolError =>
    new ProtocolError({ code: "InvalidState", what, todo, where: wait.place });
  if (group === undefined) {
    const what = `${type.name} needs a threshold signature, but this agent has no group signer`;
    throw refused(what, "Use Home, or pass group: countersigning(…) to the DeviceAgent");
  }
  const judge = judgeOf(event, { session, scripts });
  if ("awaitApproval" in group) yield* group.awaitApproval({ event, session, judge, wait });
  const end = yield* answerOf(
    (signal) => group.sign(event, session, signal(), judge),
    lookingForAbort(wait),
  );
  if ("over" in end) throw end.over;
  const payload = end.answer;
  // Everybody would blame this device for it.
  const reading = readSigned(type, { ...event, payload }, session.groupKey);
  if ("value" in reading) return payload;
  throw refused(
    `the group signer returned an invalid signature for ${type.name}`,
    "Check the agent's group option",
  );
}
