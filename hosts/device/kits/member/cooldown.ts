/**
 * Enforces the cooldown of a recovery kit on the members that did not run the recovery. A thief with
 * the words controls the only clock in that session, and can commit at once. So each member accepts
 * the commit only when its user does, or a cooldown after it first saw the request if nobody has vetoed.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { cooldownOfKit } from "../../../../runtime/account/kit.ts";
import { askWhileWanted } from "../../account/asking.ts";
import type { KeyContext } from "../../account/key-change/context.ts";
import type { DueWork } from "../../account/follow-up.ts";
import type { RecoveryAttempt } from "../../account/recovery-log.ts";
import { confirmRecovery } from "../../account/recovery/release.ts";
import { abortedBy } from "../../account/session-log.ts";
import { kitVerdicts } from "../../account/kit-records.ts";
import type { KitVerdict } from "../../account/kit-records.ts";
import { ON_MEMBERS } from "../../account/follow-up.ts";

export class KitCooldowns {
  readonly #context: KeyContext;

  constructor(context: KeyContext) {
    this.#context = context;
  }

  start(): void {
    this.#context.reconciler.add({
      kind: "recovery",
      on: ON_MEMBERS,
      due: () => this.#undecided().flatMap((attempt) => this.#due(attempt)),
      dueAt: () => this.#undecided().map((attempt) => this.#endOf(attempt)),
    });
  }

  /** See `KitServices.inCooldown`. */
  committed(): readonly string[] {
    const { recoveries } = this.#context;
    return this.#undecided()
      .filter((attempt) => recoveries.isCommitted(attempt) && !this.#isVetoed(attempt))
      .map(({ leader }) => leader);
  }

  #undecided(): readonly RecoveryAttempt[] {
    const { recoveries, time } = this.#context;
    return recoveries.sessions
      .all()
      .filter(
        (attempt) =>
          recoveries.awaitsVerdict(attempt) &&
          (recoveries.isCommitted(attempt) || recoveries.sessions.isOpen(attempt, time.epoch())),
      );
  }

  #due(attempt: RecoveryAttempt): readonly DueWork[] {
    const { recoveries, device, time } = this.#context;
    const subject = `cooldown of ${attempt.id}`;
    const write = (verdict: KitVerdict["verdict"]): DueWork => ({
      subject: `${subject}, ${verdict}`,
      waitingFor: [],
      run: async () => this.#write(attempt, verdict),
    });
    if (this.#epochOf(attempt, "seen") === undefined) return [write("seen")];
    if (!recoveries.isCommitted(attempt)) return [];
    if (time.epoch() >= this.#endOf(attempt) && !this.#isVetoed(attempt))
      return [write("accepted")];
    const isRefused = this.#epochOf(attempt, "refused") !== undefined;
    return [
      {
        subject,
        waitingFor: isRefused ? [] : [device.id],
        obstacle: isRefused ? refusedError(attempt) : undefined,
        run: isRefused ? undefined : () => this.#ask(attempt),
      },
    ];
  }

  async #ask(attempt: RecoveryAttempt): Promise<void> {
    const context = this.#context;
    const { ledger, signal, recoveries, onError } = context;
    const isLate = (): boolean => !recoveries.awaitsVerdict(attempt);
    const isWanted = await askWhileWanted({ ledger, signal, isLate }, (asking) =>
      confirmRecovery(context, attempt.id, recoveries.request(attempt), asking),
    );
    if (isWanted === undefined) return;
    this.#write(attempt, isWanted ? "accepted" : "refused");
    if (!isWanted) onError(refusedError(attempt));
  }

  #endOf(attempt: RecoveryAttempt): number {
    return (this.#epochOf(attempt, "seen") ?? Infinity) + cooldownOfKit(attempt.leader);
  }

  #isVetoed(attempt: RecoveryAttempt): boolean {
    const { ledger, device } = this.#context;
    return (
      abortedBy(ledger, attempt, "owner").length > 0 ||
      [device.id, ...membersOf(attempt.participants, "owner")].some(
        (id) => this.#epochOf(attempt, "refused", id) !== undefined,
      )
    );
  }

  #epochOf(
    { id }: RecoveryAttempt,
    verdict: KitVerdict["verdict"],
    member: string = this.#context.device.id,
  ): number | undefined {
    return kitVerdicts
      .read(this.#context.ledger)
      .find(
        ({ author, payload }) =>
          author === member && payload.session === id && payload.verdict === verdict,
      )?.epoch;
  }

  #write({ id: session }: RecoveryAttempt, verdict: KitVerdict["verdict"]): void {
    kitVerdicts.write(this.#context, { session, verdict });
  }
}

function refusedError({ leader, params }: RecoveryAttempt): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason: "Vetoed",
    what: `the words of ${leader} have given the account's keys to ${params.add.map(({ device }) => device).join(", ")}, and this member has refused to follow`,
    todo: `If the words were stolen, call revokeKit("${leader}"), and then replaceKey for each key. If not, use the new device, and join again from a new folder under a new name`,
  });
}
