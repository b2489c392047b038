/** `Home.lost`: reports a loss and waits for the removal. `lost.ts` answers and follows reports. */
import { requireFormat, supportsFormat } from "../../../runtime/ledger/format-support.ts";
import { lossCancellations, lossReports, lossesIn } from "../../../runtime/membership/loss.ts";
import type { Loss } from "../../../runtime/membership/loss.ts";
import { reasonsFor } from "../../../runtime/membership/proposal-notes.ts";
import { PEER_WAIT } from "../account/calls.ts";
import type { OpenDevice } from "./lifecycle.ts";
import { REPORT_LIFETIME } from "./lost.ts";
import type { Losses, LostOptions } from "./lost.ts";

export class LossReporter {
  readonly #open: OpenDevice;
  readonly #losses: Losses;

  constructor(open: OpenDevice, losses: Losses) {
    this.#open = open;
    this.#losses = losses;
  }

  async remove(id: string, { signal, abandonKeys }: LostOptions): Promise<void> {
    const open = this.#open;
    const { state } = open.ledger;
    await open.ready();
    const known = [...state.constitution.members, ...state.constitution.former];
    if (id === open.device.id || known.every((one) => one.id !== id)) {
      const others = state.constitution.members
        .map((one) => one.id)
        .filter((one) => one !== open.device.id);
      throw open.error(
        "InvalidInput",
        `${JSON.stringify(id)} is not another member of the account`,
        `Name one of the other members: ${others.join(", ") || "there are none"}`,
      );
    }
    if (abandonKeys !== true && state.member(open.device.id)?.kind === "device")
      await this.#requireSpareShares(id);
    const call = { id };
    this.#losses.calls.add(call);
    try {
      while (state.member(id) !== undefined) await this.#removeOnce(id, signal);
    } finally {
      this.#losses.calls.delete(call);
    }
    if (state.member(open.device.id)?.kind === "device") await open.account.reshared({ signal });
  }

  async #requireSpareShares(id: string): Promise<void> {
    const { keys } = await this.#open.account.status();
    const stranded = keys.filter(
      ({ members, threshold, missing = [] }) =>
        members.includes(id) &&
        !missing.includes(id) &&
        members.length - missing.length === threshold,
    );
    if (stranded.length === 0) return;
    const what = `without ${id}, too few shares are left of ${stranded.map(({ keyset }) => keyset).join(", ")}`;
    throw this.#open.error(
      "InvalidState",
      what,
      `Have a guardian call recover(["${id}"]), or pass abandonKeys: true to discard them`,
    );
  }

  /** Returns once the constitution has changed, which may be for another reason. */
  async #removeOnce(id: string, signal: AbortSignal | undefined): Promise<void> {
    const open = this.#open;
    const account = await open.ready();
    const { voters, quorum, hash } = account.constitution;
    const survivors = voters.map((one) => one.id).filter((one) => one !== id);
    const confirmed = this.#losses
      .live()
      .find(({ lost, outcome }) => lost === id && outcome !== undefined)?.outcome;
    if (confirmed !== undefined) return open.adopt(confirmed);
    if (!survivors.includes(open.device.id))
      throw open.error(
        "InvalidState",
        "only a device with a vote can report a loss",
        "Report it on one of the account's devices; a guardian uses recover",
      );
    this.#requireSurvivors(id);
    if (survivors.length >= quorum)
      return void (await account.keeper.change(
        { remove: [id] },
        { signal, expires: open.time.epoch() + REPORT_LIFETIME },
      ));
    if (survivors.length < 2)
      throw open.error(
        "InvalidState",
        "one device of two cannot remove the other, since a thief could do the same",
        `Have a guardian call recover(["${id}"]), or use changedByHand and Home.adopt`,
      );
    await open.until(() => supportsFormat(open.ledger, survivors, 2), PEER_WAIT, signal);
    open.requireOpen();
    requireFormat(open.ledger, survivors, 2, "removing a lost device");
    if (account.constitution.hash === hash)
      await this.#report(
        id,
        survivors.filter((one) => one !== open.device.id),
        signal,
      );
  }

  /** Fails at once if the devices that other calls have named as lost are needed for this removal. */
  #requireSurvivors(id: string): void {
    const { voters, quorum } = this.#open.ledger.state.constitution;
    const named = new Set([...this.#losses.calls].map((call) => call.id));
    const lost = voters.map((one) => one.id).filter((one) => named.has(one));
    const needed = voters.length === 3 && lost.includes(id) ? 2 : quorum;
    if (lost.every((one) => one === id) || voters.length - lost.length >= needed) return;
    throw this.#open.error(
      "InvalidState",
      `without ${lost.join(" and ")}, too few devices are left to remove ${id}`,
      `Have a guardian call recover(${JSON.stringify(lost)}), or use changedByHand and Home.adopt`,
      lost,
    );
  }

  async #report(
    id: string,
    others: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const open = this.#open;
    const { ledger, device } = open;
    const on = ledger.state.constitution.hash;
    const reports = (): readonly Loss[] => this.#losses.live().filter(({ lost }) => lost === id);
    const report = reports()[0]?.report ?? lossReports.write(open, { on, lost: id }).hash;
    open.notify();
    const hasMoved = (): boolean => ledger.state.constitution.hash !== on;
    await open.until(() => hasMoved() || reports().length === 0, REPORT_LIFETIME, signal);
    if (hasMoved() || reports().some(({ outcome }) => outcome !== undefined)) return;
    open.requireOpen();
    const loss = lossesIn(ledger).find((each) => each.report === report);
    for (const each of reports()) lossCancellations.write(open, { report: each.report });
    const other = others.join(", ");
    const todo = `Try again when the user of ${other} can confirm the loss`;
    if (signal?.aborted === true)
      throw open.aborted("Cancelled", `removing ${id} was cancelled`, todo, others);
    if (loss?.isRefused === true || (loss?.isWithdrawn === true && loss.reporter !== device.id))
      throw open.aborted(
        "Declined",
        `${other} refused to confirm that ${id} is lost${reasonsFor(ledger, report, others)}`,
        todo,
      );
    throw open.error("Timeout", `${other} has not confirmed that ${id} is lost`, todo, others);
  }
}
