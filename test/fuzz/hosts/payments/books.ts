/** The bank's books of one story, and the law that each payment is kept, refunded or reported exactly once. */
import { lastTurn } from "./contract.ts";
import type { Instalment } from "./contract.ts";
import type { Payment, Story } from "./story.ts";

export const PAYOUT = "payout";

type Fate = "refunded" | "reported";

/** A server process. */
export interface Life {
  isDead: () => boolean;
  /** The move in which it was killed at a write. */
  crashedIn?: number;
}

interface Entry {
  readonly fate: Fate;
  readonly idempotencyKey: string;
  readonly life: Life;
  readonly move: number;
}

export class Books {
  move = 0;
  /** By key, the payments whose webhook has had its response. */
  readonly payments = new Map<string, Payment>();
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

  stateOf({ key, instalment, turn }: Payment): "taken" | "early" | "further" | "late" {
    const { name } = instalment;
    if ([...this.seen.values()].includes(key)) return "taken";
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
    const taken = [...this.seen.values()].filter((key) => key !== undefined);
    return [
      ...[...this.payments.values()].flatMap((payment) =>
        differs(`${payment.key} (${this.stateOf(payment)})`, payment.key, this.#expected(payment)),
      ),
      ...differs("the payout", PAYOUT, isPaidOut ? this.#fateOfTaken(true) : unpaid),
      ...(new Set(taken).size < taken.length ? ["a payment was taken twice"] : []),
      ...(payoutKeys.size > 1 ? ["the payout has several idempotency keys"] : []),
      ...(outcome === "completed" && !(isPaidOut && isSaved)
        ? ["it completed without its payout or save"]
        : []),
      ...(outcome === "failed" && isSaved ? ["it was saved, and has failed"] : []),
    ];
  }

  #expected(payment: Payment): Fate | "kept" {
    const { hasUndo } = payment.instalment;
    const late = hasUndo ? "refunded" : "reported";
    const fates = {
      taken: this.#fateOfTaken(hasUndo),
      early: "kept",
      further: "reported",
      late,
    } as const;
    return fates[this.stateOf(payment)];
  }

  #fateOfTaken(hasUndo: boolean): Fate | "kept" {
    if (this.outcome !== "failed" || (this.#story.booking.commits && this.isPaidOut)) return "kept";
    return hasUndo && !this.isSaveInDoubt ? "refunded" : "reported";
  }
}
