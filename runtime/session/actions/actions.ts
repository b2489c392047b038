/**
 * Runs a role's actions durably: after a restart the journalled answer is the fact.
 *
 * An unsealed payload is not journalled, because the ledger holds it. One that never reached the ledger is computed
 * again, which FROST relies on: a commitment must not outlive its nonces, and those stay in memory.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { addressedStep } from "../../event/addressed.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Instruction, InstructionResult } from "../../interpreter/instruction.ts";
import { canonicalText } from "../../value/canonical.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { actionContext, commonContext } from "./action-context.ts";
import type { Acting } from "./action-context.ts";
import { answerOf } from "../../wait/answer.ts";
import type { ResultCheck } from "../finish/result-check.ts";
import type { Notices } from "../observe/notices.ts";
import { EncodedPayload, wirePayloadTask } from "../send/payload.ts";
import type { Task } from "../../task.ts";
import type { Waits } from "../receive/step-waits.ts";
import { branchWritten, standingOf } from "../send/write.ts";

type Compute = Extract<Instruction, { readonly kind: "Compute" }>;

interface ActionsOptions extends Acting {
  readonly waits: Waits;
  readonly notices: Notices;
  readonly results: ResultCheck;
  readonly place: (label: string) => ErrorPlace;
}

interface Answer {
  readonly value: unknown;
  /** Why it could not be journalled, if it differs from the answer before the restart. */
  readonly diverged?: string;
}

/** Starts the entry of an answer that is not plain data; its hash follows. */
const OPAQUE = "#";

export class Actions {
  readonly #options: ActionsOptions;
  readonly #counts = new Map<string, number>();

  constructor(options: ActionsOptions) {
    this.#options = options;
  }

  *run(step: Compute): Task<InstructionResult> {
    const { notices, results } = this.#options;
    const { label, firsts, isAgreed } = step;
    const call = this.#nameCall(step);
    // In a choice by everyone, this role's first write may also follow another branch.
    const decided =
      firsts === undefined || isAgreed === true ? undefined : branchWritten(this.#options, firsts);
    const answer = decided === undefined ? yield* this.#answer(step, call) : { value: decided };
    if (answer === undefined) return { kind: "Overtaken" };
    const { value, diverged }: Answer = answer;
    if (isAgreed === true) results.note(call, value);
    if (decided === undefined)
      notices.tell(label, { kind: "computed", ...(diverged !== undefined && { diverged }) });
    return { kind: "Computed", value };
  }

  /** Unique within the role's session, and the same in every replay. */
  #nameCall({ purpose, label, writes, to = "" }: Compute): string {
    const name = `${purpose} ${label}`;
    if (writes !== undefined) return `${name} ${writes.iteration} ${to}`;
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    return `${name} ${count}`;
  }

  /** `undefined` if the step ended without this device's part. */
  *#answer(step: Compute, call: string): Task<Answer | undefined> {
    const { session, secret } = this.#options;
    const { open, once, writes, purpose } = step;
    const standing = open === undefined ? "open" : standingOf(this.#options, open);
    if (standing === "passed") return undefined;
    const key = `action ${session.id} ${call}`;
    const entry = secret.journal.recovered(key);
    const earlier = this.#earlier(step, entry);
    if (earlier !== undefined && (once === true || purpose === "branch")) return earlier;
    if (once === true) {
      secret.requireJournal();
      yield* secret.journal.flush();
    }
    const answer = yield* this.#call(step, call, standing);
    if (earlier !== undefined || answer === undefined) return earlier;
    if (!isJournalled(step)) return answer;
    if (writes === undefined) return yield* this.#record(step, key, answer.value);
    // The wire form, which fixes the defaults that the schema chose.
    const sender = { ...this.#options, ...writes, place: this.#options.place(step.label) };
    const wire = yield* wirePayloadTask(writes.event, answer.value, sender);
    yield* this.#record(step, key, wire);
    return { value: new EncodedPayload(wire) };
  }

  /** The answer before the restart, from the journal or the ledger. */
  #earlier({ label, writes, to }: Compute, entry: string | undefined): Answer | undefined {
    if (entry !== undefined && !entry.startsWith(OPAQUE))
      return { value: writes === undefined ? restore(entry) : new EncodedPayload(restore(entry)) };
    if (writes === undefined || writes.isSealed) return undefined;
    const { ledger, session, device } = this.#options;
    const step = to === undefined ? label : addressedStep(label, to);
    const slot = { session: session.id, step, iteration: writes.iteration, authors: [device.id] };
    const [written] = ledger.events(slot);
    return written && { value: new EncodedPayload(written.payload) };
  }

  *#call(step: Compute, call: string, standing: "open" | "written"): Task<Answer | undefined> {
    const { label, action, to, open, isCommon, facts, turns } = step;
    const known = { facts, turns, call };
    const receiver = to === undefined ? {} : { to };
    const run = (signal: () => AbortSignal): unknown =>
      callAuthor(
        action,
        isCommon === true
          ? commonContext(this.#options, known)
          : actionContext(this.#options, known, signal, receiver),
      );
    const end = yield* answerOf(run, this.#options.waits.wanting(label, open, standing));
    if ("answer" in end) return { value: end.answer };
    if (end.over instanceof ProtocolError) throw end.over;
    return undefined;
  }

  *#record({ label, once }: Compute, key: string, value: unknown): Task<Answer> {
    const { journal } = this.#options.secret;
    const snapshot = snapshotOf(value);
    const isPlain = typeof snapshot === "string";
    if (!isPlain && once === true) {
      throw new ProtocolError({
        code: "ActionFailed",
        what: `the answer of a step with once: true cannot be journalled: ${snapshot.message}`,
        todo: "Return plain data, without functions or class instances",
        where: this.#options.place(label),
      });
    }
    const entry = isPlain
      ? snapshot
      : OPAQUE + toHex(labelled("aura/journal/opaque/v1", canonicalText(value)));
    const before = journal.recovered(key);
    journal.record(key, entry);
    yield* journal.flush();
    if (before === undefined || before === entry) return { value };
    return { value, diverged: isPlain ? "it was not plain data" : snapshot.message };
  }
}

/** What everyone computes follows from agreed values, and is compared with the other devices instead. */
function isJournalled({ once, writes, purpose, isAgreed }: Compute): boolean {
  if (once === true || writes?.isSealed === true) return true;
  return (purpose === "value" || purpose === "branch") && isAgreed !== true;
}
