/** The actions of `tab`, which record their calls, and the protocols without their checkpoints. */
import type { Script } from "../../../dsl/projection/script.ts";

interface Context {
  readonly turn: number;
  readonly session: string;
  readonly idempotencyKey: string;
}

type Charge = Omit<Context, "session">;

export const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** The result of a tab that opens with 100, and in which each order is its iteration. */
export const sumOf = (orders: number): number => 100 + (orders * (orders - 1)) / 2;

/** Returns the scripts that the generator writes without `checkpointEvery`, apart from their digest. */
export function withoutCheckpoints<
  P extends { readonly scripts: Readonly<Record<string, Script>> },
>(protocol: P): P {
  const scripts = Object.entries(protocol.scripts).map(([role, script]) => {
    const { streams: _, ...plain } = script;
    return [role, plain] as const;
  });
  return { ...protocol, scripts: Object.fromEntries(scripts) };
}

export const VARIANTS: readonly (readonly [string, typeof withoutCheckpoints])[] = [
  ["with checkpoints", (protocol) => protocol],
  ["without", withoutCheckpoints],
];

/** A bar that closes after `orders` iterations. */
export class Bar {
  readonly charges: Charge[] = [];
  readonly refunds: Charge[] = [];
  /** The session ids that the charges have seen. */
  readonly sessions = new Set<string>();
  readonly #orders: number;

  constructor(orders: number) {
    this.#orders = orders;
  }

  get charged(): number[] {
    return this.charges.map(({ turn }) => turn);
  }

  /** @param kind whether a charge can be undone, or only reported */
  actions(kind: "undo" | "once" = "undo") {
    const run = ({ turn, session, idempotencyKey }: Context): number => {
      this.charges.push({ turn, idempotencyKey });
      this.sessions.add(session);
      return turn;
    };
    const undo = (turn: number, { idempotencyKey }: { readonly idempotencyKey: string }): void =>
      void this.refunds.push({ turn, idempotencyKey });
    return {
      Open: () => 100,
      "Ask | Close": ({ turn }: Context) =>
        turn < this.#orders ? ("Ask" as const) : ("Close" as const),
      Charge: kind === "undo" ? { run, undo } : run,
    };
  }
}

export const guest = { Order: ({ turn }: Context): number => turn, Tip: (): number => 1 };
