/**
 * Detects members that were opened with a different relay. URLs cannot be compared, since one relay
 * may have many.
 *
 * Instead, a member that switches writes two ledger notes, `left` and `arrived`. Both reach the new
 * relay with the rest of its ledger. It also connects to the former relay just to post `left`. So a
 * reader that sees only `left` is at another relay.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import type { Note, NoteType } from "../../../../runtime/ledger/notes.ts";
import { integer, oneOf, record } from "../../../../runtime/schema.ts";
import { voterIds } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import type { DueWork } from "../follow-up.ts";
import { guardiansOf, idsOf, liveMembers } from "../sharing.ts";

export interface RelaySwitch {
  /**
   * The epoch at which the author switched relays, which distinguishes this switch from its others.
   */
  readonly epoch: number;
  /**
   * The progress of the switch. `left` is posted at both relays, and `arrived` only at the new one.
   * Only a guardian writes `met`, once it has heard from one of the account's devices at the new
   * relay. Until then it may be alone there.
   */
  readonly stage: "left" | "arrived" | "met";
}

export const switchNotes: NoteType<RelaySwitch> = noteType(
  "keys",
  "SwitchRelay",
  record<RelaySwitch>({ epoch: integer({ min: 0 }), stage: oneOf("left", "arrived", "met") }),
);

/** Returns all the notes that the member has written about its relay switches. */
export function switchesOf(ledger: Ledger, id: string): readonly Note<RelaySwitch>[] {
  return switchNotes.read(ledger).filter(({ author }) => author === id);
}

/** Returns the epochs of the member's relay switches that have not reached `stage`. */
export function switchesNotYetAt(
  ledger: Ledger,
  id: string,
  stage: RelaySwitch["stage"],
): readonly number[] {
  const notes = switchesOf(ledger, id).map(({ payload }) => payload);
  return notes
    .filter((note) => note.stage === "left")
    .map(({ epoch }) => epoch)
    .filter((epoch) => !notes.some((note) => note.epoch === epoch && note.stage === stage));
}

/**
 * Returns the epoch since which this device and the member `id` may have been using different
 * relays, or `undefined` if they use the same one. They may differ if this device has not recorded
 * its own switch yet, if that member has left without arriving here, or if this guardian has
 * switched and not yet heard from a device.
 */
export function separatedSince(
  { ledger, device, home }: AccountContext,
  id: string,
): number | undefined {
  if (id === device.id) return undefined;
  const isGuardianAskingAboutDevice =
    guardiansOf(ledger).includes(device.id) && voterIds({ ledger }).includes(id);
  return (
    home.unrecordedSwitch() ??
    switchesNotYetAt(ledger, id, "arrived")[0] ??
    (isGuardianAskingAboutDevice ? switchesNotYetAt(ledger, device.id, "met")[0] : undefined)
  );
}

/**
 * Returns an entry for `status().pending` that names the members that may be at another relay, if
 * there are any.
 */
export function pendingSwitches(context: AccountContext): readonly DueWork[] {
  const waitingFor = idsOf(liveMembers(context.ledger)).filter(
    (id) => separatedSince(context, id) !== undefined,
  );
  if (waitingFor.length === 0) return [];
  const obstacle = new ProtocolError({
    code: "InvalidState",
    what: `This device may be using another relay than ${waitingFor.join(", ")}`,
    todo: "Open every device and then every guardian with the same `relay` (aura device open --relay)",
  });
  return [{ subject: "switch", waitingFor, obstacle }];
}
