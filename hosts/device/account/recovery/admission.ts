/**
 * Undoes the first step of a recovery if the recovery never starts, as after a crash.
 *
 * The guardian that starts a recovery (its *sponsor*) first *admits* the new device: without a
 * vote, it adds the device as a non-voting member to its own *roster*, the membership that its
 * ledger trusts. Only then does it open the recovery session. If no session follows, the guardian
 * must return to its previous roster, or it would keep a membership that no other member has.
 */
import { unguarded } from "../../../../runtime/event/erasable.ts";
import { amendConstitution } from "../../../../runtime/account/amendment.ts";
import { fromHex, toHex } from "../../../../runtime/crypto/hash.ts";
import { changedBack } from "../../../../runtime/membership/by-hand.ts";
import type { AccountRoster, Ledger } from "../../../../runtime/index.ts";
import { votedConstitutions } from "../../../../runtime/membership/voted.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork, PendingWork } from "../follow-up.ts";
import { guardiansOf, idsOf } from "../sharing.ts";
import { REPEAT_WITH_KIT } from "../advice.ts";
import { kitMembers } from "../kit-records.ts";
import { ON_MEMBERS } from "../follow-up.ts";

/**
 * The name of the marker that a guardian stores while it admits a recovery's new device. It holds
 * the hash of the admitting constitution.
 */
const MARK = "sponsor-admission";

export class SponsorAdmission {
  readonly #context: KeyContext;
  #isInProgress = false;
  /**
   * False once the stored marker of an unfinished admission is known to be absent, which saves
   * reading the storage on every pass.
   */
  #mayHaveMark = true;

  constructor(context: KeyContext) {
    this.#context = context;
    context.reconciler.add({ kind: "recovery", on: ON_MEMBERS, due: () => this.#due() });
  }

  /**
   * Stores a marker that a recovery's new device is being admitted, so that this can be rolled back
   * after a crash. Call it before adopting the roster.
   */
  async begin({ constitution }: AccountRoster): Promise<void> {
    this.#isInProgress = true;
    await unguarded(this.#context.device.erasable).save(MARK, fromHex(constitution.hash));
  }

  /**
   * Ends the admission of a recovery's new device, whether or not the session could be opened, and
   * lets the reconciler check if it must be rolled back.
   */
  end(): void {
    this.#isInProgress = false;
    this.#mayHaveMark = true;
    this.#context.reconciler.wake();
  }

  /**
   * Returns the work left by an interrupted admission of a recovery's new device: to roll it back
   * if no open or committed session follows from it, and otherwise to erase its stored marker.
   */
  async #due(): Promise<readonly DueWork[]> {
    const { device, ledger, recoveries, time, onRoster } = this.#context;
    if (this.#isInProgress || !this.#mayHaveMark) return [];
    const mark = await device.erasable.load(MARK);
    this.#mayHaveMark = mark !== undefined;
    if (mark === undefined) return [];
    const run = async (): Promise<void> => {
      if (this.#isInProgress) return;
      const { constitution, roster } = ledger.state;
      const hasSession = recoveries.sessions
        .all()
        .filter((attempt) => recoveries.baseOf(attempt)?.hash === constitution.previous)
        .some(
          (attempt) =>
            recoveries.isCommitted(attempt) || recoveries.sessions.isOpen(attempt, time.epoch()),
        );
      // Roll back only if the admission is still the latest change. `changedBack` returns the
      // previous roster, and `onRoster` has the ledger reopened with it.
      const before =
        constitution.hash === toHex(mark) && !hasSession ? changedBack(roster) : undefined;
      // After a rollback, keep the admission's marker. The next run erases it, once the rolled-back
      // roster is stored.
      if (before === undefined) await unguarded(device.erasable).erase(MARK);
      else onRoster?.(before);
    };
    return [{ subject: "admission", waitingFor: [], run }];
  }
}

/**
 * Returns the previous roster if the latest change was an admission: it only added non-voting
 * devices, and was made without a vote. Returns `undefined` otherwise.
 */
export function beforeAdmission(ledger: Ledger): AccountRoster | undefined {
  const { constitution, roster } = ledger.state;
  const before = changedBack(roster);
  if (before === undefined) return undefined;
  const known = new Set(idsOf(before.constitution.members));
  const add = constitution.devices.filter(
    ({ id, votingKey }) => !known.has(id) && votingKey === undefined,
  );
  const isAdmission =
    add.length > 0 &&
    constitution.previous === before.constitution.hash &&
    amendConstitution(before.constitution, { add }, () => []).hash === constitution.hash;
  return isAdmission && !votedConstitutions(ledger).has(constitution.hash) ? before : undefined;
}

const GUARDIAN_MUST_START =
  "The guardian that made the code must come online, and call recover again if its status shows no open recovery";
const KIT_MUST_START = `If a kit's words were entered here and the relay is connected, ${REPEAT_WITH_KIT}`;

/**
 * On a new device that has been admitted but has not yet seen its recovery session, returns an
 * entry for `status().pending`. The entry waits for all guardians, since only the session says
 * which one started the recovery, or whether a kit did.
 */
export function pendingRecoveryStart({
  ledger,
  device,
  recoveries,
}: KeyContext): readonly PendingWork[] {
  const before = beforeAdmission(ledger);
  const waitingFor = guardiansOf(ledger);
  const remedies = [
    ...(waitingFor.length === 0 ? [] : [GUARDIAN_MUST_START]),
    ...(kitMembers(ledger).length === 0 ? [] : [KIT_MUST_START]),
  ];
  if (before === undefined || remedies.length === 0) return [];
  const known = [
    ...idsOf(before.constitution.members),
    ...recoveries.sessions.all().flatMap((attempt) => recoveries.request(attempt).add),
  ];
  if (known.includes(device.id)) return [];
  const error = ["The recovery has not reached this device yet", ...remedies].join(". ");
  return [{ kind: "recovery", subject: device.id, waitingFor, error }];
}
