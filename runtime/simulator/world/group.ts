/**
 * Simulates the signature with which an account's devices jointly sign an event. One ordinary key
 * stands in for FROST threshold signing, under the same conditions: a threshold of participants
 * must accept the draft (the unsigned event), and an author gets only one payload signed per
 * iteration of a step.
 */
import { accepted, rejected } from "../../../dsl/model/action.ts";
import type { Verdict } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelled } from "../../crypto/hash.ts";
import { signatures } from "../../crypto/signature.ts";
import { groupEventBytes } from "../../event/group-signed.ts";
import type { GroupEvent, GroupSigned } from "../../event/group-signed.ts";
import { getOrMake } from "../../get-or-make.ts";
import { withAuthor } from "../../session/actions/own-error.ts";
import { DRAFT_WAIT_EPOCHS, Drafts } from "../../session/send/draft-approval.ts";
import type { ApprovalRequest, PollingGroup } from "../../session/send/group.ts";
import type { Task } from "../../task.ts";
import { abortWatch, checkBeforeRepeat } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";

const { publicKey, secretKey } = signatures.keyPair(labelled("aura/simulator/group/v1"));

export const simulatedGroupKey: Uint8Array = publicKey;

export class SimulatedGroup implements PollingGroup {
  readonly #threshold: number;
  readonly #drafts = new Map<string, Drafts>();
  readonly #signed = new Map<string, GroupSigned>();

  constructor(threshold: number) {
    this.#threshold = threshold;
  }

  /** Returns the object through which a device accepts or refuses drafts. */
  draftsOf(device: string): Drafts {
    return getOrMake(this.#drafts, device, () => new Drafts());
  }

  /**
   * Signs an event. A second request for the same session, step, iteration and author gets the
   * first payload and signature.
   */
  sign(event: GroupEvent): GroupSigned {
    const slot = [event.session, event.step, event.iteration, event.author].join(" ");
    return getOrMake(this.#signed, slot, () => ({
      says: event.payload,
      group: signatures.sign(secretKey, groupEventBytes(event)),
    }));
  }

  /**
   * Waits until a threshold of participants has accepted the event. If the request names a `judge`,
   * that device must be among them. The author counts as accepting, unless it is the judge.
   * @throws ProtocolError `Aborted` once too many have refused, or `Timeout`
   */
  *awaitApproval({ event, session, judge, wait }: ApprovalRequest): Task<void> {
    const players = [...new Set(Object.values(session.participants).flat())];
    const needed = Math.min(this.#threshold, players.length);
    if (needed === 1) return;
    const verdicts = new Map<string, Verdict>();
    const thrown: unknown[] = [];
    if (judge !== event.author) verdicts.set(event.author, accepted);
    const missing = (): readonly string[] => players.filter((id) => !verdicts.has(id));
    const areEnough = (signers: readonly string[]): boolean =>
      signers.length >= needed && (judge === undefined || signers.includes(judge));
    const failure = (code: "Aborted" | "Timeout", why: string): ProtocolError => {
      const what = `the group did not sign ${event.type}: ${why}`;
      const silent = code === "Timeout" ? missing() : [];
      return new ProtocolError({
        code,
        reason: code === "Aborted" ? "Declined" : code,
        what,
        todo: withAuthor(checkBeforeRepeat, thrown[0]),
        where: wait.place,
        missing: silent,
      });
    };
    const aborted = abortWatch(wait);
    const check = (): ProtocolError | "approved" | undefined => {
      const approving = players.filter((id) => verdicts.get(id)?.accepted === true);
      if (areEnough(approving)) return "approved";
      if (areEnough([...approving, ...missing()])) return aborted.check();
      const refusals = [...verdicts].flatMap(([id, verdict]) =>
        verdict.accepted ? [] : [`${id} (${verdict.reason ?? "uncounted"})`],
      );
      return failure("Aborted", `refused by ${refusals.join(", ")}`);
    };
    const end = yield* waitFor({
      ...aborted,
      listen: (wake) => this.#subscribe(players, wake),
      judge: () => this.#poll(event, missing(), verdicts, thrown),
      check,
      deadline: wait.time.epoch() + DRAFT_WAIT_EPOCHS,
      atDeadline: () => failure("Timeout", `no answer from ${missing().join(", ")}`),
      missing,
    });
    if (end !== "approved") throw end;
  }

  #subscribe(devices: readonly string[], wake: () => void): () => void {
    const stops = devices.map((id) => this.draftsOf(id).subscribe(wake));
    return () => {
      for (const stop of stops) stop();
    };
  }

  /**
   * Asks each of the devices whether it accepts the unsigned event, and adds the answers that are
   * ready to `verdicts`, and the errors of their checks to `thrown`.
   */
  *#poll(
    event: GroupEvent,
    devices: readonly string[],
    verdicts: Map<string, Verdict>,
    thrown: unknown[],
  ): Task<void> {
    for (const id of devices) {
      try {
        const verdict = yield* this.draftsOf(id).verdictOn(event);
        if (verdict !== undefined) verdicts.set(id, verdict);
      } catch (error) {
        thrown.push(error);
        verdicts.set(id, rejected("ActionFailed", "its accept threw"));
      }
    }
  }
}
