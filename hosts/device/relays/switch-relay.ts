/**
 * Announces a *switch*: this member was opened with a different relay URL. URLs cannot be compared,
 * since a relay may have many, so the member writes notes (ledger records outside any session).
 * `left` goes to both relays and `arrived` only to the new one, so a member that sees only `left`
 * knows that it is at another relay. A guardian adds `met` once it has heard from a voting device
 * at the new relay; until then it reports that it may be cut off. `relay-switches.ts` reads these
 * notes.
 */
import { voterIds } from "../account/calls.ts";
import { moveNotes } from "../account/recovery-set/recovery-set.ts";
import {
  switchNotes,
  switchesNotYetAt,
  switchesOf,
} from "../account/recovery-set/relay-switches.ts";
import type { FormerRelay } from "../disk/former-relays.ts";
import { postEvent } from "../network/channel/log-mailbox.ts";
import { RelayChannel } from "../network/channel/relay-channel.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { DAY } from "../folder/options.ts";
import { addSwitch, unrecordedSwitch } from "../context/storage.ts";
import { readyAfterReading } from "../context/waits.ts";
import { ON_MEMBERS } from "../account/follow-up.ts";
import type { DueWork } from "../account/follow-up.ts";

/** Epochs for which a member keeps trying to reach the relay that it has left. */
const NOTIFY_FOR = 30 * DAY;

/**
 * Starts recording and announcing this device's relay switches. Call it once, when the device
 * opens, before document sync deletes entries from `storage.formerRelays`, which the migration here
 * reads.
 */
export function watchSwitches(open: DeviceContext): void {
  const { storage, ledger, device, options } = open;
  const hasNoSwitches = (): boolean =>
    storage.switches.all.length + switchesOf(ledger, device.id).length === 0;
  // Migrate from version 0.3, which recorded a switch only in `formerRelays`. An entry with
  // `isCopied` stems from a move of the whole account, which is no switch.
  for (const { url, leftAt, isCopied } of hasNoSwitches() ? storage.formerRelays.all : [])
    if (!isCopied) open.reporting(() => addSwitch(storage, url, leftAt));
  // A restored device continues even so: catching up may bring back notes of a switch that its
  // backup lacks.
  if (hasNoSwitches() && !open.wasRestored) return;
  announce(open).catch((error: unknown) => open.closing.aborted || options.onError(error));
}

/**
 * Records each switch on the ledger and notifies its former relay, as soon as the device may write.
 * A guardian also writes a `met` note once it has heard from a voter at the new relay.
 */
async function announce(open: DeviceContext): Promise<void> {
  const { storage, ledger, device, network } = open;
  const channelKey = storage.saved().place?.channelKey;
  if (channelKey === undefined) return;
  const heardFrom = new Set<string>();
  const stop = ledger.subscribe(({ author }) => {
    if (!heardFrom.has(author)) open.notify();
    heardFrom.add(author);
  });
  open.onClose(async () => stop());
  // Read the relay before writing, since that is how a restored disk image learns that it must
  // catch up first.
  await readyAfterReading(open).catch(() => undefined);
  const unnotified = new Set(storage.switches.all);
  const notify = (former: FormerRelay): Promise<void> => {
    unnotified.delete(former);
    const channel = new RelayChannel(channelKey, device.random);
    return notifyFormerRelay(open, former, channel).catch(() => undefined);
  };
  const due = (): readonly DueWork[] => {
    if (
      unrecordedSwitch(storage) !== undefined ||
      switchesNotYetAt(ledger, device.id, "arrived").length > 0
    )
      return [work("record", async () => recordSwitches(open))];
    const hasMet =
      open.standing().membership === "guardian" &&
      voterIds(open).some((id) => heardFrom.has(id) || network.connected.includes(id));
    return [
      ...[...unnotified].map((former) => work(`leave ${former.leftAt}`, () => notify(former))),
      ...(hasMet ? switchesNotYetAt(ledger, device.id, "met") : []).map((epoch) =>
        work(`meet ${epoch}`, async () => switchNotes.write(open, { epoch, stage: "met" })),
      ),
    ];
  };
  open.reconciler.add({
    kind: "relay",
    on: ON_MEMBERS,
    watch: (wake) => open.watch(wake),
    // The account lists the members that a switch waits for.
    pending: () => [],
    due,
  });
}

function work(subject: string, run: () => Promise<unknown>): DueWork {
  return { subject, waitingFor: [], run };
}

/**
 * Writes the `left` and `arrived` notes that the ledger lacks for this device's stored switches.
 */
function recordSwitches(open: DeviceContext): void {
  const { storage, ledger, device } = open;
  for (const { leftAt: epoch } of storage.switches.all)
    if (switchesOf(ledger, device.id).every(({ payload }) => payload.epoch !== epoch))
      switchNotes.write(open, { epoch, stage: "left" });
  for (const epoch of switchesNotYetAt(ledger, device.id, "arrived")) {
    // Also write a move note, which belongs to the records that guardians acknowledge for a
    // recovery. A guardian can get it only through the new relay, so its acknowledgement shows that
    // it knows that relay.
    if (open.standing().membership !== "guardian") moveNotes.write(open, { epoch });
    switchNotes.write(open, { epoch, stage: "arrived" });
  }
}

/**
 * Tells the members at the former relay that this device has left it, by posting the `left` note
 * there. That relay may be gone for good. After a failure, the next `Home.open` tries again.
 */
async function notifyFormerRelay(
  open: DeviceContext,
  { url, leftAt }: FormerRelay,
  channel: RelayChannel,
): Promise<void> {
  const { storage, ledger, device, time } = open;
  const note = switchesOf(ledger, device.id).find(
    ({ payload }) => payload.epoch === leftAt && payload.stage === "left",
  );
  if (note !== undefined && time.epoch() < leftAt + NOTIFY_FOR) {
    const client = await open.connectTo(url, () => undefined);
    const end = (): void => void client.close().catch(() => undefined);
    if (open.isClosed) return end();
    const cancelTimer = time.at(leftAt + NOTIFY_FOR, end);
    open.onClose(async () => {
      cancelTimer();
      await client.close();
    });
    const logs = client.logs?.();
    await Promise.resolve(logs && postEvent(logs, channel, note.bytes)).finally(end);
  }
  if (!open.isClosed) storage.switches.delete(url);
}
