/**
 * Warns a developer who has registered no handler on a holder of a key. The built-in protocols answer
 * by themselves, so it is easy to expect that of every protocol that uses a key, and its sessions would
 * wait in silence.
 */
import { isOver } from "../../../runtime/account/sessions.ts";
import { peerText } from "../../../runtime/event/peer-text.ts";
import { openedStep, readRecord } from "../../../runtime/event/record.ts";
import type { DeviceAgent, Ledger } from "../../../runtime/index.ts";
import { recentSessions } from "../../../runtime/ledger/live.ts";
import { unendedRoles } from "../../../runtime/ledger/role-records.ts";
import { epochsIn } from "../../../runtime/time/durations.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { warnOnce } from "../../../runtime/warning.ts";
import type { Contacts } from "./contacts.ts";
import type { DeviceContext } from "../context/device-context.ts";

/** The time that an application has to register its handlers after `Home.open`. */
const GRACE_SECONDS = 10;

export function watchMissingHandlers(open: DeviceContext, contacts: Contacts): void {
  const { ledger, clock, closing: signal } = open;
  // A contact chooses its protocol's name, so each key gets one warning, and not each name.
  const warned = new Set<string>();
  const check = async (id: string, agentOf: () => DeviceAgent): Promise<void> => {
    const key = heldKeyOf(open, agentOf().ledger, id);
    if (key === undefined || warned.has(key)) return;
    const deadline = { time: clock, epoch: clock.epoch() + epochsIn(GRACE_SECONDS, clock) };
    await waitUntil(() => false, { watch: () => () => undefined, deadline, signal });
    if (signal.aborted || open.standing().restoring !== undefined || warned.has(key)) return;
    const protocol = unservedProtocol(agentOf(), id);
    if (protocol === undefined) return;
    warned.add(key);
    warnOnce(
      `A session of ${peerText(protocol)} waits for the share of the key ${key} on ${open.device.id}, which has no handler for it. Call home.handle right after Home.open, on every holder.`,
    );
  };
  const checkOwn = (id: string): void =>
    void check(id, () => open.account.agent).catch(open.options.onError);
  for (const session of recentSessions(ledger)) if (!isOver(session)) checkOwn(session.id);
  ledger.subscribe(({ step, session }) => {
    if (step === openedStep) checkOwn(session);
  });
  contacts.onSession(({ agent, stored }) => {
    check(stored.charter.session, () => agent).catch(open.options.onError);
  });
}

/** Returns the name of a key that the session pins, and of which this device holds a share. */
function heldKeyOf(open: DeviceContext, ledger: Ledger, id: string): string | undefined {
  return ledger
    .events({ session: id, step: openedStep })
    .map(readRecord)
    .flatMap((record) => (record.kind === "opened" ? Object.values(record.session.keys ?? {}) : []))
    .find(
      ({ account, members, keyset }) =>
        account === open.ledger.account &&
        members.includes(open.device.id) &&
        open.ledger.state.constitution.keys.some((key) => key.keyset === keyset),
    )?.keyset;
}

/** Returns the session's protocol, if the device has a role left in it that nothing will run. */
function unservedProtocol(agent: DeviceAgent, id: string): string | undefined {
  const { ledger, device } = agent;
  const state = ledger.state.session(id);
  if (state === undefined || isOver(state) || agent.host.playing.has(id)) return undefined;
  const hasRoleLeft = unendedRoles(ledger, state, device.id).length > 0;
  return hasRoleLeft && !agent.listensTo(state.protocol) ? state.protocol : undefined;
}
