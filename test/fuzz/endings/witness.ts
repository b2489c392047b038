/** Records what the application sees of fuzzed sessions, and checks the invariants of their endings. */
import { isDeepStrictEqual } from "node:util";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import type { Orphan } from "../../../runtime/index.ts";
import type { Program } from "./program.ts";

export interface Action {
  readonly device: string;
  /** The id of the session, or of the call, whose step it is. */
  readonly session: string;
  readonly step: string;
  readonly idempotencyKey: string;
  readonly once: boolean;
}

interface Finished extends Action {
  readonly answer: unknown;
  /** Its signal had fired, so its answer was not used. */
  readonly isLate: boolean;
}

export class Witness {
  readonly #faults: string[] = [];
  readonly #finished: Finished[] = [];
  readonly #orphans: (Orphan & { readonly device: string })[] = [];
  readonly #results = new Set<string>();
  readonly #discarded = new Set<string>();
  readonly #crashed = new Set<string>();
  readonly #open = new Set<string>();

  /** How many `once` actions finished, and how many orphans were reported. */
  get counts(): { readonly effects: number; readonly orphans: number } {
    return { effects: this.#finished.length, orphans: this.#orphans.length };
  }

  /** @returns what to call when the action finishes */
  started(action: Action, end: string | undefined): (answer: unknown, isLate: boolean) => void {
    if (end !== undefined)
      this.#faults.push(`${action.device} started ${action.step} after ${end}`);
    return (answer, isLate) => {
      if (action.once) this.#finished.push({ ...action, answer, isLate });
    };
  }

  /** The device has begun a role, which must end. */
  began(device: string): void {
    this.#open.add(device);
  }

  ended(device: string): void {
    this.#open.delete(device);
  }

  /** The application on the device has the session's result, from `save` or from the run. */
  gotResult(device: string): void {
    this.#results.add(device);
  }

  /** The device's role in this call failed, so the answers of its actions are in no result. */
  callFailed(device: string, session: string): void {
    this.#discarded.add(`${device} ${session}`);
  }

  /** The device's process died, so an answer that it had not journalled can only be reported as unknown. */
  crashed(device: string): void {
    this.#crashed.add(device);
  }

  orphaned(device: string, orphan: Orphan): void {
    this.#orphans.push({ ...orphan, device });
  }

  /** Call once every function that will ever finish has finished. Empty if all invariants hold. */
  violations(): readonly string[] {
    const unreported = this.#finished.filter(
      (each) => !this.#isInResult(each) && !this.#isReported(each),
    );
    return [
      ...this.#faults,
      ...unreported.map(
        ({ device, step }) => `${device} ran ${step}, which is in no result and was not reported`,
      ),
      ...[...this.#open].map((device) => `the role of ${device} never ended`),
    ];
  }

  /** An action that runs again with the same key is the same effect. */
  #isInResult({ device, session, idempotencyKey }: Finished): boolean {
    if (!this.#results.has(device) || this.#discarded.has(`${device} ${session}`)) return false;
    return this.#finished.some((each) => each.idempotencyKey === idempotencyKey && !each.isLate);
  }

  #isReported({ device, step, idempotencyKey, answer }: Finished): boolean {
    const reports = this.#orphans.filter(
      (each) =>
        each.device === device && each.idempotencyKey === idempotencyKey && each.step === step,
    );
    const isRepeated =
      this.#finished.filter((each) => each.idempotencyKey === idempotencyKey).length > 1;
    return reports.some((each) =>
      each.status === "answered"
        ? isRepeated || isDeepStrictEqual(each.answer, answer)
        : this.#crashed.has(device),
    );
  }
}

/**
 * Describes the first of the session's events after which an action must not start. For a `once` action that is any
 * abort of a single-device role. Other actions go on after an `abort` step, and without a role that no step needs.
 */
export function endAmong(
  events: readonly SignedEvent[],
  { scripts }: Program,
  participants: Participants,
  once: boolean,
): string | undefined {
  const waits = Object.values(scripts).flatMap(({ steps }) => allNodes(steps));
  const isNeeded = (role: string): boolean => {
    const own = waits.filter((node) => "from" in node && node.from === role);
    return own.length === 0 || own.some((node) => !("onTimeout" in node));
  };
  const end = events.find(({ step, author, payload }) => {
    const { kind, role = "" } = recordStep(step) ?? {};
    if (kind !== "aborted" || participants[role] !== author) return false;
    return once || (isNeeded(role) && !JSON.stringify(payload).includes("enough"));
  });
  return end && `the abort of ${end.author}`;
}
