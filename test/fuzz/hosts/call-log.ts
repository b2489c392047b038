/**
 * The calls of a story's actions and `accept` checks, as an outside service would record them, and the laws that hold
 * for them on every host. It shares no code with the runtime.
 */
import type { ProtocolError } from "../../../index.ts";

export const CALLED_AGAIN = "was called again after it had answered";
export const LOST_INPUT = "ran on an input that was lost";
export const NOT_IN_RAN = "has run, and the failed session does not list it";

/** The length from which `ran` keeps only the latest call of each step for sure. */
const FULL_LIST = 20;

export interface Call {
  /** The same for all attempts at one step of one party in one iteration, and for nothing else. */
  readonly name: string;
  readonly process: { readonly isDead: boolean };
  /** Calls with the same thread follow each other. The blocks of a race are threads of their own. */
  readonly thread: string;
  /** The header has `rerun: true`, and the step is not spared. */
  readonly mayRerun: boolean;
}

export interface ActionCall extends Call {
  readonly step: string;
  readonly isOnServer: boolean;
  readonly context: { readonly idempotencyKey: string };
}

interface Answer extends Call {
  readonly time: number;
  /** False for as long as a crash may have come before the write. */
  isStored: boolean;
}

export class CallLog {
  readonly violations = new Set<string>();
  readonly #now: () => number;
  /** By name, the latest call that has begun and the answer that counts. */
  readonly #begun = new Map<string, ActionCall & { readonly inputs: string }>();
  readonly #answers = new Map<string, Answer>();
  /** By the name of its source, each input and its first reader. */
  readonly #inputs = new Map<string, { readonly value: string; readonly reader: string }>();
  #unsettled: Answer[] = [];
  #stamps = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns a value for the field `stamp` of an answer, which no other answer has. */
  stamp(name: string): string {
    return `${name}#${(this.#stamps += 1)}`;
  }

  begin(call: ActionCall): void {
    const { name, context, process, thread } = call;
    if (process.isDead) return;
    this.#checkRepeat(call);
    // Reading `device` or `signal` would change how the host treats the call.
    const values = Object.keys(context)
      .filter((label) => /^[A-Z]/.test(label))
      .map((label): unknown[] => [label, Reflect.get(context, label)])
      .filter(([, value]) => value !== undefined);
    const inputs = values
      .map((entry) => JSON.stringify(entry))
      .toSorted()
      .join();
    const before = this.#begun.get(name);
    if (before !== undefined && before.context.idempotencyKey !== context.idempotencyKey)
      this.violations.add(`${name} has several idempotency keys`);
    if (before !== undefined && before.inputs !== inputs)
      this.violations.add(`${name} ${LOST_INPUT}: it read ${before.inputs}, and then ${inputs}`);
    this.#begun.set(name, { ...call, inputs });
    this.readAll(name, values);
    // A repeat under `rerun: true` waits for no write.
    if (call.mayRerun && before !== undefined) return;
    for (const answer of this.#unsettled)
      if (answer.process === process && answer.thread === thread) answer.isStored = true;
  }

  answer(call: Call): void {
    if (call.process.isDead || this.#answers.get(call.name)?.isStored === true) return;
    const answer = { ...call, time: this.#now(), isStored: false };
    this.#answers.set(call.name, answer);
    this.#unsettled.push(answer);
  }

  /** An `accept` that answers at once. It may see a message that is not stored yet. */
  accept(call: Call): void {
    if (call.process.isDead) return;
    this.#checkRepeat(call);
    this.answer(call);
  }

  /** Notes the stamped answers in an action's context, or in what the session finally has. */
  readAll(reader: string, value: unknown): void {
    if (typeof value !== "object" || value === null) return;
    const { stamp } = value as { stamp?: string };
    if (stamp !== undefined) this.read(reader, stamp.slice(0, stamp.lastIndexOf("#")), stamp);
    else for (const each of Object.values(value)) this.readAll(reader, each);
  }

  read(reader: string, source: string, value: string): void {
    const first = this.#inputs.get(source) ?? { value, reader };
    this.#inputs.set(source, first);
    if (first.value !== value)
      this.violations.add(
        `${first.reader} ${LOST_INPUT}: it read ${first.value}, and ${reader} has ${value}`,
      );
    const answer = this.#answers.get(source);
    if (answer !== undefined) answer.isStored = true;
  }

  /**
   * Call this whenever the hosts are at rest, or a process has just died or closed. A host stores an answer before any
   * time passes, so only a process that died in the instant of an answer may have lost it.
   */
  settle(): void {
    for (const answer of this.#unsettled)
      answer.isStored ||= !answer.process.isDead || answer.time < this.#now();
    this.#unsettled = [];
  }

  /** Checks the list of a session that has failed on the server. */
  checkRan(ran: ProtocolError["ran"] = []): void {
    const calls = [...this.#begun.values()].filter(({ isOnServer }) => isOnServer);
    for (const call of calls) {
      const isLatest = calls.findLast(({ step }) => step === call.step) === call;
      const isListed = ran.some((run) => run.idempotencyKey === call.context.idempotencyKey);
      if (!isListed && (isLatest || ran.length < FULL_LIST))
        this.violations.add(`${call.name} ${NOT_IN_RAN}`);
    }
  }

  #checkRepeat({ name, mayRerun }: Call): void {
    const answer = this.#answers.get(name);
    if (answer !== undefined && !mayRerun && (answer.isStored || !answer.process.isDead))
      this.violations.add(`${name} ${CALLED_AGAIN}`);
  }
}
