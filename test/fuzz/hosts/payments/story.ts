/** Seeded stories of a booking: when its webhooks come, what fails, and what the operator does. */
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { pick } from "../contract.ts";
import { TURNS, lastTurn, randomBooking, withCalendar } from "./contract.ts";
import type { Booking, Instalment } from "./contract.ts";

const STORIES_PER_CONTRACT = 5;

export interface Payment {
  /** The webhook's key, and its value. */
  readonly key: string;
  readonly instalment: Instalment;
  readonly turn: number | undefined;
  readonly promptId?: string;
}

export type Move =
  | {
      readonly kind: "pay" | "pay and cancel" | "pay while refunds fail";
      readonly payment: Payment;
    }
  /** The webhook is the first thing that a server sees after an outage. */
  | { readonly kind: "outage"; readonly seconds: number; readonly payment: Payment | undefined }
  /** The webhook names its instalment's open or else last prompt, or one that never existed. */
  | { readonly kind: "pay for the prompt" | "pay for no prompt"; readonly payment: Payment }
  /** The route passes a payment that it has had before to whichever step is open. */
  | { readonly kind: "redeliver" }
  | { readonly kind: "wait"; readonly seconds: number }
  /** The process is killed at one of its next writes. */
  | { readonly kind: "crash"; readonly write: number; readonly isStored: boolean }
  /** The process is killed, or begins to close, inside one of its next actions. */
  | { readonly kind: "crash in action" | "close in action"; readonly call: number }
  | { readonly kind: "restart" | "switch process" | "visit" | "close page" | "cancel" };

export interface Story {
  readonly seed: number;
  readonly booking: Booking;
  /** Without a store there is one, which never stops. */
  readonly processes: "memory" | 1 | 2;
  /** The guest plays in a page with a folder, and not on the server. */
  readonly hasClient: boolean;
  /** The iteration in which each branch is taken without its payment. */
  readonly waived: number;
  readonly failure: "action" | "retries" | "save" | undefined;
  readonly operator: "mends" | "retries too soon" | "gives up";
  /** The seconds from the start to the date at which a choice's payment closes. */
  readonly due: number;
  /** An endless supply. */
  readonly nextMove: () => Move;
  /** What happens to the server just before the next move, if anything. */
  readonly nextMishap?: () => Move | undefined;
}

/** A story with invoices, and with processes that stop inside actions. */
export function storyOf(seed: number): Story {
  const story = plainStory(seed, (booking, contract) =>
    withInvoices(booking, new Chance(contract, "invoices")),
  );
  const chance = new Chance(seed, "mishaps");
  return story.processes === "memory"
    ? story
    : { ...story, nextMishap: () => randomMishap(chance) };
}

export function plainStory(
  seed: number,
  extend = (booking: Booking, _contract: number) => booking,
): Story {
  const contract = Math.floor(seed / STORIES_PER_CONTRACT);
  // These have their own draws, so that the pinned stories without them stay the same.
  const [dates, routes] = [new Chance(contract, "calendars"), new Chance(seed, "routes")];
  const hasCalendar = dates.happens(0.7);
  const plain = randomBooking(new Chance(contract, "booking"));
  const booking = extend(hasCalendar ? withCalendar(plain, dates) : plain, contract);
  const chance = new Chance(seed, "payments");
  const processes = pick(chance, ["memory", 1, 1, 2] as const);
  const hasStore = processes !== "memory";
  const payments: Payment[] = [];
  const nextPayment = (): Payment => {
    if (payments.length > 0 && chance.happens(0.25)) return pick(chance, payments);
    const instalment = pick(chance, booking.instalments);
    // A callee does not count its caller's iterations.
    const hasTurn = lastTurn(instalment) > 0 && instalment.shape !== "call" && chance.happens(0.75);
    const payment = {
      key: `p${payments.length}`,
      instalment,
      turn: hasTurn ? chance.below(TURNS) : undefined,
    };
    payments.push(payment);
    return payment;
  };
  return {
    seed,
    booking,
    processes,
    hasClient: hasStore && chance.happens(0.3),
    waived: chance.below(2),
    failure: chance.happens(0.75)
      ? pick(chance, ["action", "retries", "save"] as const)
      : undefined,
    operator: pick(chance, ["mends", "retries too soon", "gives up"] as const),
    due: pick(routes, [5000, 12_000, 30_000]),
    nextMove: () =>
      hasCalendar && routes.happens(0.3)
        ? randomRoute(routes, hasStore, nextPayment)
        : randomMove(chance, hasStore, nextPayment),
  };
}

function withInvoices(booking: Booking, chance: Chance): Booking {
  const instalments = booking.instalments.map((each) => ({
    ...each,
    invoice: pick(chance, ["plain", "sealed"] as const),
  }));
  return { ...booking, instalments, reruns: chance.happens(0.15) };
}

function randomMishap(chance: Chance): Move | undefined {
  if (chance.happens(0.75)) return undefined;
  return {
    kind: chance.happens(0.65) ? "crash in action" : "close in action",
    call: chance.between(1, 3),
  };
}

function randomRoute(chance: Chance, hasStore: boolean, next: () => Payment): Move {
  if (chance.happens(0.12)) return { kind: "cancel" };
  if (hasStore && chance.happens(0.25))
    return { kind: "outage", seconds: 4000, payment: undefined };
  if (chance.happens(0.35)) return { kind: "redeliver" };
  return {
    kind: chance.happens(0.8) ? "pay for the prompt" : "pay for no prompt",
    payment: next(),
  };
}

function randomMove(chance: Chance, hasStore: boolean, next: () => Payment): Move {
  const seconds = pick(chance, [600, 3500, 3700, 7500]);
  if (chance.happens(0.025))
    return chance.happens(0.5) ? { kind: "cancel" } : { kind: "pay and cancel", payment: next() };
  if (chance.happens(0.3)) return { kind: "pay", payment: next() };
  if (!hasStore || chance.happens(0.3)) return { kind: "wait", seconds };
  return pick<() => Move>(chance, [
    () => ({
      kind: "outage",
      seconds: seconds * pick(chance, [1, 10]),
      payment: chance.happens(0.5) ? next() : undefined,
    }),
    () => ({ kind: "crash", write: chance.between(1, 5), isStored: chance.happens(0.5) }),
    () => ({ kind: "pay while refunds fail", payment: next() }),
    () => ({ kind: pick(chance, ["restart", "switch process"] as const) }),
    () => ({ kind: pick(chance, ["visit", "close page"] as const) }),
  ])();
}
