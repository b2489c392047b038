/**
 * Lists this device's open proposals and sessions for `status().pending`, with the members that
 * each is waiting for.
 */
import {
  countProtocol,
  dkdProtocol,
  linkProtocol,
  signingProtocol,
  takeLockProtocol,
} from "../../../protocols/index.ts";
import { bytesSigning } from "../../../protocols/signing/bytes-signing.ts";
import { openedStep } from "../../../runtime/event/record.ts";
import { proposalEventsIn } from "../../../runtime/membership/proceedings.ts";
import { notAgreed, refusedBy, stillOpen } from "../../../runtime/membership/proposal-notes.ts";
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";
import type { PendingWork } from "./follow-up.ts";
import { idsOf } from "./sharing.ts";

/**
 * The protocols whose sessions appear as pending calls, with their display names. Key changes and
 * recoveries have entries of their own.
 */
const OPERATIONS: ReadonlyMap<string, string> = new Map([
  [dkdProtocol.name, "key derivation"],
  [signingProtocol.name, "signing"],
  [bytesSigning.name, "signing bytes"],
  [linkProtocol.name, "linking"],
  [takeLockProtocol.name, "a lock"],
  [countProtocol.name, "a counter"],
]);

/** Returns an entry for each member that an open proposal of this device would add or remove. */
export function pendingProposals(context: AccountContext): readonly PendingWork[] {
  const { ledger, device, time } = context;
  const { voters, quorum } = ledger.state.constitution;
  const own = proposalEventsIn(ledger).filter(({ proposal }) => proposal.from === device.id);
  return stillOpen(ledger, own, time.epoch()).flatMap(({ event, proposal }) => {
    const { added, removed, next } = proposal;
    const silent = notAgreed(ledger, next.hash);
    const refusers = new Set(refusedBy(ledger, event).filter((id) => silent.includes(id)));
    const willing = idsOf(voters).filter((id) => !refusers.has(id));
    const staying = willing.filter((id) => !idsOf(removed).includes(id));
    // Voters that have refused or are being removed are awaited only if the others cannot form a quorum.
    const needed = [staying, willing].find(({ length }) => length >= quorum) ?? idsOf(voters);
    // A device that has agreed must still be online to vote.
    const online = onlineMembers(context);
    const waitingFor = needed.filter((id) => silent.includes(id) || !online.includes(id));
    return [
      ...added.map(({ id }) => ({ kind: "join", subject: id, waitingFor })),
      ...removed.map(({ id }) => ({ kind: "removal", subject: id, waitingFor })),
      ...(proposal.guardians
        ? [{ kind: "call", subject: "entrusting the account's data", waitingFor }]
        : []),
    ];
  });
}

/**
 * Returns an entry for each running session that this device opened, if `OPERATIONS` lists its
 * protocol.
 */
export function pendingSessions({ agent, ledger, device }: AccountContext): readonly PendingWork[] {
  return agent.playing.flatMap(({ session, latest }) => {
    const subject = OPERATIONS.get(session.protocol);
    const opened = { session: session.id, step: openedStep, authors: [device.id] };
    if (subject === undefined || ledger.events(opened).length === 0) return [];
    const notice = latest();
    const others = [...new Set(Object.values(session.participants).flat())];
    const awaited = notice?.kind === "waiting" ? notice.from : others;
    return { kind: "call", subject, waitingFor: awaited.filter((id) => id !== device.id) };
  });
}
