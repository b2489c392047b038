/**
 * Rules out a restore that the folder's stamp cannot show, as of a disk image or a browser profile,
 * before a single-use secret is given out. Such a device is recognised by its own later events. So
 * this reads the relay, and then leaves an event there, by which any earlier backup will be
 * recognised even if the secret's use writes none.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import { bytes, record } from "../../../runtime/schema.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { otherVoters } from "../account/calls.ts";
import { hasPeerToAsk } from "../context/restore.ts";
import { CATCH_UP_WAIT, CONNECT_WAIT, READING_RELAY } from "../context/waits.ts";
import type { DeviceContext } from "../context/device-context.ts";

/** The mailboxes announce neither that they are up to date nor that an event is stored. */
const POLL_MS = 100;

/** The event that is left at the relay. It is random, so that no copy of the device can write the same one. */
const takings = noteType(
  "taken-secrets",
  "TakeSecrets",
  record<{ readonly nonce: Uint8Array }>({ nonce: bytes(16) }),
);

/**
 * Returns true once a restore is ruled out. Returns false if one is recognised, or the device has closed or been removed.
 * @throws ProtocolError `InvalidState` if the relay cannot be reached or read
 */
export async function ruleOutRestore(open: DeviceContext): Promise<boolean> {
  if (!(await atRelay(open, () => hasAllEvents(open) && hasFilledGap(open)))) return false;
  takings.write(open, { nonce: open.device.random(16) });
  const written = open.ledger.ends(open.device.id);
  open.relay?.accountChannel.mailboxes.flush();
  return atRelay(open, () =>
    written.every((hash) => open.relay?.accountChannel.mailboxes.isUnsent(hash) !== true),
  );
}

function hasAllEvents({ relay }: DeviceContext): boolean {
  if (relay === undefined) return true;
  return !relay.isBehind() && !["locked-out", "incomplete"].includes(relay.state());
}

/** Events that have expired at the relay can come only from another voter. */
function hasFilledGap(open: DeviceContext): boolean {
  const hasGap = open.relay?.accountChannel.mailboxes.hasGap === true;
  if (!hasGap || !hasPeerToAsk(open)) return true;
  return otherVoters(open).some((id) => open.network.hasSyncedWith(id));
}

/** Waits for the condition. Returns false if the device's standing ends the wait first. */
async function atRelay(open: DeviceContext, condition: () => boolean): Promise<boolean> {
  const { time, clock } = open;
  const start = time.epoch();
  const isMoot = (): boolean => ["restoring", "removed", "closed"].includes(open.standing().name);
  const isOver = (): boolean => isMoot() || condition();
  const isConnected = (): boolean => open.relay?.isConnected() === true;
  const pause = Math.ceil(POLL_MS / (clock.epochMs ?? 1000));
  if (!isConnected()) open.relay?.revive();
  const hide = open.reconciler.show(() => READING_RELAY);
  try {
    while (!isOver()) {
      if (time.epoch() >= start + (isConnected() ? CATCH_UP_WAIT : CONNECT_WAIT))
        throw unreadRelay(open, isConnected());
      const deadline = { time: clock, epoch: clock.epoch() + pause };
      await waitUntil(isOver, { watch: (wake) => open.watch(wake), deadline });
    }
  } finally {
    hide();
  }
  return !isMoot();
}

function unreadRelay({ device }: DeviceContext, isConnected: boolean): ProtocolError {
  const obstacle = isConnected ? "has not caught up with" : "cannot reach";
  return new ProtocolError({
    code: "InvalidState",
    reason: isConnected ? undefined : "Disconnected",
    what: `this device ${obstacle} its relay, and so cannot rule out that a backup has brought back a used secret`,
    todo: `${isConnected ? "Bring another device of the account online" : "Connect it"}, and try again. The secret is still stored`,
    where: { device: device.id },
  });
}
