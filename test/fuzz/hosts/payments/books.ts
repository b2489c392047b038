/** The bank's books of one story, and the law that each payment is kept, refunded or reported exactly once. */
import { lastTurn } from "./contract.ts";
import type { Instalment } from "./contract.ts";
import type { Payment, Story } from "./story.ts";

export const PAYOUT = "payout";

type Fate = "refunded" | "reported";

/** A server process. */
export interface Life {
  readonly isDead: boolean;
  /** Called at the start of each action, inside which the process may stop. */
  readonly onAction: () => void;
  /** The move in which it started. */
  readonly startedIn: number;
  /** The move in which it was killed at a write. */
  crashedIn?: number;
}

interface Entry {
  readonly fate: Fate;
  readonly idempotencyKey: string;
  readonly life: Life;
  readonly move: number;
}

export function idOf({ key, instalment }: Pick<Payment, "key" | "instalment">): string {
  return `${key} for ${instalment.name}`;
}

export class Books {
  move = 0;
  /** By id, the payments whose webhook has had its response. */
  readonly payments = new Map<string, Payment>();
  /** The ids of the payments that were too late for their prompt, although its step was not over. */
  readonly missed = new Set<string>();
  /** By instalment, the iterations that its commit point has ended. */
  readonly committed = new Map<Instalment, number>();
  /** By instalment, the iteration of its latest prompt. */
  readonly billed = new Map<Instalment, number>();
  /** By instalment and iteration, the payment that the shop got, once that step is over. */
  readonly seen = new Map<string, unknown>();
  readonly payoutKeys = new Set<string>();
  isPaidOut = false;
  isSaved = false;
  hasCrashed = false;
  /** A crash has cut `save` off, so the server cannot know that it failed, and must report instead of refunding. */
  isSaveInDoubt = false;
  outcome: "open" | "completed" | "failed" = "open";
  readonly #story: Story;
  readonly #entries = new Map<string, Entry[]>();

  constructor(story: Story) {
    this.#story = story;
  }

  /** The bank drops a repeat by its idempotency key, but only that of a process that crashed before it could record the call. */
  settle(key: string, fate: Fate, idempotencyKey: string, life: Life): void {
    const others = (this.#entries.get(key) ?? []).filter(
      (each) =>
        each.life.crashedIn !== each.move ||
        each.fate !== fate ||
        each.idempotencyKey !== idempotencyKey,
    );
    this.#entries.set(key, [...others, { fate, idempotencyKey, life, move: this.move }]);
  }

  fatesOf(key: string): string {
    return (this.#entries.get(key) ?? []).map(({ fate }) => fate).join(" and ") || "kept";
  }

  get isPayoutFinal(): boolean {
    return this.#story.booking.commits && this.isPaidOut;
  }

  /** Whether a step has taken the payment, and a commit point has followed. */
  isFinal(payment: Payment): boolean {
    const turn = this.#turnOf(payment);
    if (turn === undefined) return false;
    const { instalments } = this.#story.booking;
    const later = instalments.slice(instalments.indexOf(payment.instalment) + 1);
    return (
      this.isPayoutFinal ||
      turn < (this.committed.get(payment.instalment) ?? 0) ||
      later.some((each) => this.committed.has(each))
    );
  }

  stateOf(payment: Payment): "taken" | "early" | "further" | "late" {
    const { instalment, turn } = payment;
    const { name } = instalment;
    if (this.#turnOf(payment) !== undefined) return "taken";
    if (this.missed.has(idOf(payment))) return "late";
    if (this.outcome === "open" && !this.seen.has(`${name} ${turn ?? lastTurn(instalment)}`))
      return "early";
    return this.seen.get(`${name} ${turn ?? this.billed.get(instalment)}`) === undefined
      ? "late"
      : "further";
  }

  /** These must be empty whenever the servers are at rest, and not only at the end. */
  violations(): readonly string[] {
    const differs = (name: string, key: string, expected: string): string[] =>
      this.fatesOf(key) === expected
        ? []
        : [`${name} is ${this.fatesOf(key)}, and must be ${expected}`];
    const { outcome, payoutKeys, isPaidOut, isSaved } = this;
    // The bank may have carried out a payout whose every reply was an error.
    const unpaid = outcome === "failed" && this.fatesOf(PAYOUT) !== "kept" ? "reported" : "kept";
    const taken = [...this.seen].flatMap(([place, key]) =>
      typeof key === "string" ? key + place.slice(0, 1) : [],
    );
    return [
      ...[...this.payments].flatMap(([id, payment]) =>
        differs(`${id} (${this.stateOf(payment)})`, id, this.#expected(payment)),
      ),
      ...differs(
        "the payout",
        PAYOUT,
        isPaidOut ? this.#fateOfTaken(true, this.isPayoutFinal) : unpaid,
      ),
      ...(new Set(taken).size < taken.length ? ["a payment was taken twice"] : []),
      ...(payoutKeys.size > 1 ? ["the payout has several idempotency keys"] : []),
      ...(outcome === "completed" && !(isPaidOut && isSaved)
        ? ["it completed without its payout or save"]
        : []),
      ...(outcome === "failed" && isSaved ? ["it was saved, and has failed"] : []),
    ];
  }

  /** Returns the iteration in which the shop got the payment. */
  #turnOf({ key, instalment }: Payment): number | undefined {
    const turns = Array.from({ length: lastTurn(instalment) + 1 }, (_, turn) => turn);
    return turns.find((turn) => this.seen.get(`${instalment.name} ${turn}`) === key);
  }

  #expected(payment: Payment): Fate | "kept" {
    const { hasUndo } = payment.instalment;
    const late = hasUndo ? "refunded" : "reported";
    const fates = {
      taken: this.#fateOfTaken(hasUndo, this.isFinal(payment)),
      early: "kept",
      further: "reported",
      late,
    } as const;
    return fates[this.stateOf(payment)];
  }

  #fateOfTaken(hasUndo: boolean, isFinal: boolean): Fate | "kept" {
    if (this.outcome !== "failed" || isFinal) return "kept";
    return hasUndo && !this.isSaveInDoubt ? "refunded" : "reported";
  }
}
