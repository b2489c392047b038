/** A sponsor admits the new device before it opens the session. This undoes the admission if no session follows. */
import { fromHex, toHex } from "../../../../runtime/crypto/hash.ts";
import { changedBack } from "../../../../runtime/index.ts";
import type { AccountRoster } from "../../../../runtime/index.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../reconcile.ts";

/** Holds the hash of the constitution that admits the device. */
const MARK = "sponsor-admission";

export class SponsorAdmission {
  readonly #context: KeyContext;
  #isInProgress = false;
  #mayHaveMark = true;

  constructor(context: KeyContext) {
    this.#context = context;
    context.reconciler.add({ kind: "recovery", due: () => this.#due() });
  }

  /** Call it before adopting the roster. */
  async begin({ constitution }: AccountRoster): Promise<void> {
    this.#isInProgress = true;
    await this.#context.device.erasable.save(MARK, fromHex(constitution.hash));
  }

  /** The session is open, or could not be opened. */
  end(): void {
    [this.#isInProgress, this.#mayHaveMark] = [false, true];
    this.#context.reconciler.wake();
  }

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
      const before =
        constitution.hash === toHex(mark) && !hasSession ? changedBack(roster) : undefined;
      // The mark goes in the next run, once the rollback is stored.
      if (before === undefined) await device.erasable.erase(MARK);
      else onRoster?.(before);
    };
    return [{ subject: "admission", waitingFor: [], run }];
  }
}
