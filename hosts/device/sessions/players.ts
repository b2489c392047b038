/** Resolves the names in a session's participants to this device, other members or contacts. */
import type { Participants } from "../../../dsl/model/role.ts";
import type { DeviceAgent, Session } from "../../../runtime/index.ts";
import { epochsIn } from "../../../runtime/time/durations.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { lostIds } from "../account/known-loss.ts";
import { idsOf } from "../account/sharing.ts";
import type { Contact, FromContact } from "../contacts/card.ts";
import type { DeviceContext } from "../context/device-context.ts";

/** The time by which a session may overtake the votes that have admitted one of its players. */
const ADMISSION_SECONDS = 10;

/**
 * The device that plays a role: this device (`self`), another `device` or a `guardian` of its
 * account, a `contact`, or a name that this device does not know as a member, or knows to be lost (`unknown`).
 * `id` is its name in `session.participants`.
 */
export type Player =
  | {
      readonly kind: "self" | "device" | "guardian" | "unknown";
      readonly id: string;
      readonly name?: undefined;
      readonly fingerprint?: undefined;
      readonly card?: undefined;
    }
  | (Contact & { readonly kind: "contact" });

/** The player of each single-device role, and a list for each family. @tier advanced */
export type Players<Who extends Participants> = {
  readonly [Role in keyof Who]: PlayersOfRole<Who[Role]>;
};

type PlayersOfRole<Names> = Names extends string ? Player : readonly Player[];

export function playersOf<Who extends Participants>(
  participants: Who,
  identify: (id: string) => Player,
): Players<Who>;
// The overload above supplies the result type, since `Object.fromEntries` loses the types of the
// keys.
export function playersOf(participants: Participants, identify: (id: string) => Player): object {
  return Object.fromEntries(
    Object.entries(participants).map(([role, who]) => [
      role,
      typeof who === "string" ? identify(who) : who.map(identify),
    ]),
  );
}

export function describePlayer(
  id: string,
  { device, ledger }: DeviceAgent,
  { contacts }: FromContact,
  { account }: DeviceContext,
): Player {
  if (id === device.id) return { kind: "self", id };
  if (contacts !== undefined) {
    const contact = contacts[id];
    return contact === undefined ? { kind: "unknown", id } : { kind: "contact", ...contact };
  }
  if (ledger.state.member(id)?.kind === "guardian") return { kind: "guardian", id };
  // Guardians list the new device of a recovery before anybody could veto it, but it has no vote.
  const isVoter = idsOf(ledger.state.constitution.voters).includes(id);
  const isTrusted = isVoter && !lostIds(account, account.recovering.outcomes).includes(id);
  return { kind: isTrusted ? "device" : "unknown", id };
}

/**
 * Returns the players of a session, its starter, and the contacts that can read it without a role.
 * It first waits briefly for a name that the account may just have admitted.
 */
export async function everyoneIn(
  invitation: FromContact & { readonly from: string; readonly session: Session },
  agent: DeviceAgent,
  open: DeviceContext,
  signal: AbortSignal,
): Promise<readonly Player[]> {
  const { from, session, contacts } = invitation;
  const { ledger, time } = agent;
  const ids = [from, ...Object.values(session.participants).flat(), ...Object.keys(contacts ?? {})];
  const isNew = (id: string): boolean =>
    ledger.state.member(id) === undefined && !idsOf(ledger.state.constitution.former).includes(id);
  if (contacts === undefined && ids.some(isNew))
    await waitUntil(() => !ids.some(isNew), {
      watch: (wake) => ledger.subscribe(wake),
      deadline: { time, epoch: time.epoch() + epochsIn(ADMISSION_SECONDS, time) },
      signal,
    });
  return ids.map((id) => describePlayer(id, agent, invitation, open));
}
