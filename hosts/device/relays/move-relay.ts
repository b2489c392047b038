/**
 * Implements `Home.moveRelay`: copies the documents to the new relay, announces the move at both
 * relays, and waits until this device has followed.
 */
import { OLDEST_RELEASE } from "../../../runtime/ledger/format-support.ts";
import { voterIds } from "../account/calls.ts";
import { whileMember } from "../account/refusal.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import { idsOf } from "../account/sharing.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import { readAddress } from "../transport/pasted.ts";
import { copyLogs } from "../documents/copy.ts";
import type { DocumentCustody } from "../documents/custody.ts";
import { availableKeys } from "../documents/key-ring.ts";
import { noteUncopied } from "../documents/uncopied-relays.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { moveNotes } from "../account/recovery-set/recovery-set.ts";
import { MoveSteps, relayAwaited } from "./move-steps.ts";
import type { Connections } from "./move-steps.ts";
import { awaitRelease, ready } from "../context/waits.ts";
import { isRead } from "../network/channel/account-channel.ts";

const NAME = "moving the relay";
const AGAIN = "Call moveRelay again";

interface RelayMove {
  readonly open: DeviceContext;
  /** The account's own connection, which follows the move once it reads the departure. */
  readonly relay: RelayConnection;
  readonly steps: MoveSteps;
  readonly to: string;
}

export async function moveRelay(
  open: DeviceContext,
  documents: DocumentCustody,
  address: string,
  signal?: AbortSignal,
): Promise<void> {
  const url = readAddress(address, open.options);
  await ready(open, signal);
  open.require(NAME);
  const { ledger, relay } = open;
  if (relay === undefined)
    throw open.error(
      "InvalidState",
      "this account has no relay to move from",
      "Pass `relay` to Home.open (aura device open --relay) to give it one",
    );
  await whileMember(open.account, NAME, signal, async (stop) => {
    const ids = idsOf(ledger.state.constitution.members);
    await awaitRelease(open, NAME, ids, OLDEST_RELEASE, stop);
    const steps = new MoveSteps(open, stop);
    const move = { open, relay, steps, to: url };
    const hide = open.reconciler.show(() => ({ kind: "call", subject: NAME, ...steps.awaited }));
    try {
      await readCurrentRelay(move);
      await awaitFreshKey(move);
      await copyDocuments(move);
      await announceAndFollow(move);
      await retireOldMailbox(move);
      await sendDocuments(move, documents);
    } finally {
      hide();
    }
  });
}

function readCurrentRelay({ relay, steps }: RelayMove): Promise<void> {
  return steps.until(
    () => isRead(relay.accountChannel.state),
    "the current relay is unreachable, so the other devices cannot be told",
    "If it is permanently unavailable, pass the new URL as `relay` to Home.open (aura device open --relay) on each device, and then on each guardian",
  );
}

/** Waits until no removed device knows the channel key, under which the new URL will be announced. */
function awaitFreshKey({ open, relay, steps }: RelayMove): Promise<void> {
  // Any voter rotates the key, after a delay that depends on its rank.
  steps.show(() => ({
    waitingFor: voterIds(open),
    error: "Waiting for the relay channel's new key, after the removal of a member",
  }));
  return steps.until(
    () => relay.place().left >= open.ledger.state.constitution.former.length,
    "a removed device still knows the relay channel's key",
    "Bring another device online and try again",
  );
}

/** If the copy is incomplete, it notes on the ledger that documents remain at the old relay, so that the devices fetch them later. */
async function copyDocuments(move: RelayMove): Promise<void> {
  const { open, relay, steps, to } = move;
  const from = relay.place().url;
  if (to === from || relay.client.logs?.() === undefined) return;
  const keys = await availableKeys(open, steps.signal, (senders) =>
    steps.show(() => ({ waitingFor: senders() })),
  );
  steps.show(() => relayAwaited("new"));
  const isWhole = await steps.connected([from, to], (both) => copyBetween(move, both, keys.all));
  if (!isWhole || !keys.isComplete) noteUncopied(open, relay);
}

/** Copies the document logs for as long as that makes progress. Returns true if the new relay has them all. */
async function copyBetween(
  { open, steps }: RelayMove,
  { clients: [source, target], errors }: Connections,
  keys: readonly DataKey[],
): Promise<boolean> {
  const from = source.logs?.();
  const to = target.logs?.();
  if (from === undefined || to === undefined) return false;
  const copy: { progress: number; isWhole?: boolean } = { progress: 0 };
  void copyLogs({ keys, from, to, onProgress: () => void (copy.progress += 1) })
    .then(
      (isWhole) => (copy.isWhole = isWhole),
      (error: unknown) => errors.push(error),
    )
    .finally(() => open.notify());
  // The new relay may turn out to be an Automerge sync server, which has no such logs.
  const hasEnded = (): boolean => copy.isWhole !== undefined || target.logs?.() === undefined;
  while (!hasEnded()) {
    if (errors.length > 0) throw errors[0];
    const before = copy.progress;
    await steps.until(
      () => hasEnded() || errors.length > 0 || copy.progress > before,
      "the new relay did not confirm the move, or the current one did not deliver the documents",
      "Check that both are running, and call moveRelay again",
    );
  }
  return copy.isWhole === true;
}

/** Posts the announcements in the order that `moves.ts` explains. */
async function announceAndFollow(move: RelayMove): Promise<void> {
  const { open, relay, steps, to } = move;
  const from = relay.place().url;
  const { moves, board } = relay.accountChannel;
  const { arrival, departure } = moves.announce(from, to, open.time.epoch());
  const arrive = (): Promise<unknown> => steps.post("new", to, moves.channel, arrival);
  const depart = async (): Promise<void> => {
    // Record the move even if the relay does not confirm the announcement, which may still take effect.
    await steps.post("current", from, moves.channel, departure).finally(() => {
      if (!open.isClosed) moveNotes.write(open, { epoch: open.time.epoch() });
    });
    // No device will post events at the old relay again. The votes follow the departure, so that
    // they cannot use up the quota that it needs.
    board.announcer.postMembership();
  };
  if (to === from) {
    await arrive();
    await follow(move);
  } else if (moves.hasLeft(await steps.post("new", to, moves.channel, moves.probe()))) {
    await depart();
    await follow(move);
    await arrive();
  } else {
    await arrive();
    await depart();
    await follow(move);
  }
}

/** Waits until this device has switched, and has uploaded the account's records. */
function follow({ relay, steps, to }: RelayMove): Promise<void> {
  steps.show(() => relayAwaited("new"));
  const isUploaded = (): boolean => relay.accountChannel.storedSets.isComplete || isFull(relay);
  return steps.until(
    () => relay.place().url === to && isRead(relay.accountChannel.state) && isUploaded(),
    "the move was announced, but the new relay stopped answering or another change came first",
    AGAIN,
  );
}

function retireOldMailbox({ relay, steps }: RelayMove): Promise<void> {
  let isRetired = false;
  relay.accountChannel.mailboxes.retireAutomerge().then(
    () => (isRetired = true),
    () => undefined,
  );
  return steps.until(
    () => isRetired || isFull(relay),
    "the account has moved, but the new relay stopped answering",
    AGAIN,
  );
}

/** Sends this device's unsent changes to the new relay. */
function sendDocuments({ steps }: RelayMove, custody: DocumentCustody): Promise<void> {
  steps.show(() => {
    const waitingFor = custody.keySenders;
    return waitingFor.length > 0 ? { waitingFor } : relayAwaited("new");
  });
  return custody.send(steps.signal);
}

/** The documents may fill the new relay's quota. That is reported to `onError`, and the device keeps trying, so no step waits for it. */
function isFull({ accountChannel }: RelayConnection): boolean {
  return accountChannel.storedSets.isRefused;
}
