/** The shop's code. Every side effect goes into the books. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { accepted } from "../../../../index.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Orphan } from "../../../../runtime/index.ts";
import { CallLog } from "../call-log.ts";
import { Books, PAYOUT, idOf } from "./books.ts";
import type { Life } from "./books.ts";
import { TURNS, choiceOf } from "./contract.ts";
import type { Instalment } from "./contract.ts";
import { Reports } from "./reports.ts";
import type { Story } from "./story.ts";

export const BROKEN = "the bank is down";

const REPORTS = new Set<unknown>(["AfterCommit", "Outage"]);

interface Context extends Readonly<Record<string, unknown>> {
  readonly turn?: number;
  readonly idempotencyKey: string;
}

export class Application {
  readonly books: Books;
  readonly reports: Reports;
  readonly calls = new CallLog(() => this.now());
  readonly errors: string[] = [];
  /** The stage's clock. */
  now = (): number => 0;
  /** Until the operator mends it. */
  failure: Story["failure"];
  hasFailed = false;
  areRefundsDown = false;
  readonly #story: Story;
  /** The payment that each report of a doubt is about, by its text. */
  readonly #doubts = new Map<string, string>();

  constructor(story: Story) {
    this.#story = story;
    this.books = new Books(story);
    this.reports = new Reports(this.books);
    this.failure = story.failure;
  }

  /** The options of `serve` for one process. */
  optionsFor(life: Life): object {
    const { hasClient, seed } = this.#story;
    const actions = this.#actions(life);
    return {
      role: ["shop", "provider", ...(hasClient ? [] : ["guest"])],
      onFailure: undefined,
      actions: seed % 2 === 0 ? actions : () => actions,
      save: alive(life, () => {
        this.#failAt("save");
        this.books.isSaved = true;
      }),
      onOrphan: alive(life, (orphan: Orphan) => {
        const key = orphan.status === "answered" ? this.#idOf(orphan.answer, orphan) : PAYOUT;
        if (orphan.once && !orphan.resumes)
          this.books.settle(key, "reported", orphan.idempotencyKey, life);
      }),
      onError: alive(life, (error: unknown) => this.#onError(error, life)),
    };
  }

  #idOf(answer: unknown, { step }: Orphan): string {
    const instalment = this.#story.booking.instalments.find(({ name }) =>
      step.endsWith(`Paid${name}`),
    );
    return instalment === undefined ? PAYOUT : idOf({ key: String(answer), instalment });
  }

  #actions(life: Life): object {
    const { booking, failure } = this.#story;
    const undo = alive(life, (key: string, call: Orphan) => {
      if (this.areRefundsDown) throw new Error(BROKEN);
      this.books.settle(this.#idOf(key, call), "refunded", call.idempotencyKey, life);
    });
    const run = this.#logged(life, "Payout", ({ idempotencyKey }) => {
      this.books.payoutKeys.add(idempotencyKey);
      this.#failAt("action", "retries");
      this.books.isPaidOut = true;
      return PAYOUT;
    });
    const retry = failure === "retries" ? { attempts: 20, delay: "25m" } : undefined;
    const shop = {
      Payout: { run, undo, retry },
      Close: this.#logged(life, "Close", () => undefined),
    };
    const provider = {};
    for (const instalment of booking.instalments) {
      const { name, shape, hasUndo } = instalment;
      const paid = { [`Paid${name}`]: hasUndo ? { run: ask, undo } : ask };
      Object.assign(provider, shape === "call" ? { [`Call${name}`]: paid } : paid);
      if (shape === "choice") Object.assign(provider, { [choiceOf(instalment)]: ask });
      if (instalment.invoice !== undefined)
        Object.assign(provider, { [`Invoice${name}`]: { accept: this.#accept(life) } });
      Object.assign(shop, this.#stepsAround(instalment, life));
    }
    return { shop, provider };
  }

  #stepsAround(instalment: Instalment, life: Life): object {
    const { name, shape, repeat } = instalment;
    const { billed, seen } = this.books;
    const isWaived = (turn = 0): boolean => shape === "branch" && turn === this.#story.waived;
    const stamped = (step: string) => (context: Context) => ({
      from: step,
      stamp: this.calls.stamp(nameOf(step, context)),
    });
    const steps: Record<string, (context: Context) => unknown> = {
      ...(instalment.invoice !== undefined && {
        [`Quote${name}`]: stamped(`Quote${name}`),
        [`Invoice${name}`]: stamped(`Invoice${name}`),
      }),
      [`Open${name}`]: ({ turn = 0 }: Context) =>
        void (isWaived(turn) || shape === "choice" || billed.set(instalment, turn)),
      [`Seen${name}`]: (context: Context) => {
        const [turn, key] = [context.turn ?? 0, context[`Paid${name}`] ?? context[`Call${name}`]];
        seen.set(`${name} ${turn}`, key);
        if (key !== undefined) billed.set(instalment, turn);
      },
      ...(shape === "branch" && {
        [`Bill${name} | Waive${name}`]: ({ turn }: Context) =>
          (isWaived(turn) ? "Waive" : "Bill") + name,
      }),
      ...(repeat !== "none" && {
        "More | Stop": ({ turn }: Context) => (turn === TURNS - 1 ? "Stop" : "More"),
      }),
    };
    return Object.fromEntries(
      Object.entries(steps).map(([step, run]) => [step, this.#logged(life, step, run)]),
    );
  }

  #logged(life: Life, step: string, run: (context: Context) => unknown) {
    const mayRerun =
      this.#story.booking.reruns === true && step !== "Payout" && !step.includes("|");
    return alive(life, (context: Context) => {
      const call = { name: nameOf(step, context), process: life, thread: "shop", mayRerun };
      this.calls.begin({ ...call, step, context, isOnServer: true });
      life.onAction();
      if (life.isDead) return new Promise(() => undefined);
      const answer = run(context);
      this.calls.answer(call);
      return answer;
    });
  }

  #accept(life: Life) {
    const mayRerun = this.#story.booking.reruns === true;
    return ({ stamp }: { stamp: string }) => {
      this.calls.accept({ name: `accept ${stamp}`, process: life, thread: "provider", mayRerun });
      return accepted;
    };
  }

  #failAt(...places: readonly Story["failure"][]): void {
    if (!places.includes(this.failure)) return;
    this.hasFailed = true;
    throw new Error(BROKEN);
  }

  /** After a `save` that was cut off, the effects are reported to `onError`, by their step and idempotency key. */
  #onError(error: unknown, life: Life): void {
    const { books } = this;
    this.errors.push(String(error));
    if (error instanceof ProtocolError && REPORTS.has(error.reason)) this.reports.tell(error, life);
    if (!(error instanceof ProtocolError) || !error.what.includes("was not undone")) return;
    const unreported = [...books.payments.values()].find(
      (each) =>
        `Paid${each.instalment.name}` === error.where.step &&
        books.stateOf(each) === "taken" &&
        !books.isFinal(each) &&
        books.fatesOf(idOf(each)) === "kept",
    );
    books.isSaveInDoubt = books.hasCrashed;
    books.settle(
      getOrMake(this.#doubts, error.what, () =>
        unreported === undefined ? PAYOUT : idOf(unreported),
      ),
      "reported",
      error.what,
      life,
    );
  }
}

function nameOf(step: string, { turn = 0 }: Context): string {
  return `${step} ${turn}`;
}

/** The code of a killed process runs on in the test, but must reach nothing outside. */
function alive<Given extends unknown[]>(
  life: Life,
  code: (...given: Given) => unknown,
): (...given: Given) => unknown {
  return (...given) => (life.isDead ? new Promise(() => undefined) : code(...given));
}
