/**
 * How devices come to one mind on what comes after a constitution, so that no two honest votes differ. Each says which
 * proposals its holder wants. Those that a quorum wants have their turns, one a round: a device approves of it or not,
 * is ready for it once a quorum approves, and votes once a quorum is ready. Where somebody may have been ready for a
 * proposal, the next round goes on with that one, and whoever did not want it gives in to the quorum that does: so a
 * split freezes nothing.
 */
import type { Constitution } from "../account/constitution.ts";
import type { ConstitutionSupport } from "../account/events.ts";

/** What a device said. */
interface Support extends ConstitutionSupport {
  /** Device id. */
  readonly by: string;
}

export interface Deliberation {
  /** This device's id. */
  readonly self: string;
  /** The constitution that holds. */
  readonly on: Constitution;
  readonly quorum: number;
  /** What its voters said on it. */
  readonly said: readonly Support[];
  /** What was proposed to come next, by hash. */
  readonly proposed: ReadonlyMap<string, Constitution>;
  /** Hashes of those that whoever holds this device agrees to. */
  readonly wanted: ReadonlySet<string>;
  /** A withdrawn proposal keeps its turn, and is approved only if an earlier round carries it. */
  readonly isWithdrawn: (hash: string) => boolean;
}

/** What the device says next: something of a proposal, or its vote. */
export type Saying =
  | { readonly kind: "support"; readonly support: ConstitutionSupport }
  | { readonly kind: "vote"; readonly successor: Constitution };

/** Each wish gives so many more rounds. Without an end, one that lies about what it wants would keep all busy. */
const ROUNDS = 8;

/** Nothing where others have to speak first. */
export function nextSaying(deliberation: Deliberation): Saying | undefined {
  const { self, quorum, said, proposed, wanted, isWithdrawn } = deliberation;
  const wishes = new Voices(said.filter(({ stage }) => stage === "wanted"));
  const untold = [...wanted].sort().find((choice) => !wishes.says(self, choice));
  if (untold !== undefined) return saying(deliberation, 0, "wanted", untold);
  let before: Round | undefined;
  let round = new Round(deliberation, 0);
  for (; round.ready.speakers >= quorum; round = new Round(deliberation, round.number + 1)) {
    const successor = proposed.get(round.ready.withQuorum(quorum)[0] ?? "");
    if (successor !== undefined) return { kind: "vote", successor };
    before = round;
  }
  const open = wishes.withQuorum(quorum).filter((choice) => proposed.has(choice));
  if (round.number >= ROUNDS * quorum * open.length) return undefined;
  const [carried] = before?.ready.choices ?? [];
  if (carried !== undefined) return round.next(carried);
  const turn = open[round.number % open.length];
  // What it said before a restart stands: its holder may not have answered again yet.
  const isWanted = turn !== undefined && wishes.says(self, turn) && !isWithdrawn(turn);
  // Empty rounds would use up those that the proposal needs if it is made again.
  if (open.every(isWithdrawn) && !round.hasApprovalOf(self)) return undefined;
  return round.next(isWanted ? turn : undefined);
}

/** Who said what at one stage: a device may have said several things, though no honest one has in one round. */
class Voices {
  readonly #by = new Map<string | undefined, Set<string>>();

  constructor(said: readonly Support[]) {
    for (const { choice, by } of said) {
      this.#by.set(choice, (this.#by.get(choice) ?? new Set()).add(by));
    }
  }

  get speakers(): number {
    return new Set([...this.#by.values()].flatMap((devices) => [...devices])).size;
  }

  /** The proposals that somebody named, in ascending order. */
  get choices(): readonly string[] {
    return [...this.#by.keys()].filter((choice) => choice !== undefined).sort();
  }

  speaks(device: string): boolean {
    return [...this.#by.values()].some((devices) => devices.has(device));
  }

  says(device: string, choice: string): boolean {
    return this.#by.get(choice)?.has(device) ?? false;
  }

  withQuorum(quorum: number): readonly string[] {
    return this.choices.filter((choice) => (this.#by.get(choice)?.size ?? 0) >= quorum);
  }
}

class Round {
  readonly number: number;
  /** Only where it is proven: a quorum has approved of what somebody is ready for. */
  readonly ready: Voices;
  readonly #approved: Voices;
  readonly #deliberation: Deliberation;

  constructor(deliberation: Deliberation, round: number) {
    this.number = round;
    this.#deliberation = deliberation;
    const now = deliberation.said.filter((each) => each.round === round);
    this.#approved = new Voices(now.filter(({ stage }) => stage === "approved"));
    const proven = new Set(this.#approved.withQuorum(deliberation.quorum));
    const isProven = ({ choice }: Support): boolean => choice === undefined || proven.has(choice);
    this.ready = new Voices(now.filter((each) => each.stage === "ready" && isProven(each)));
  }

  hasApprovalOf(device: string): boolean {
    return this.#approved.speaks(device);
  }

  /** @param choice what the device approves of, if anything */
  next(choice: string | undefined): Saying | undefined {
    const { self, quorum } = this.#deliberation;
    if (!this.#approved.speaks(self)) {
      return saying(this.#deliberation, this.number, "approved", choice);
    }
    if (this.ready.speaks(self) || this.#approved.speakers < quorum) return undefined;
    const [agreed] = this.#approved.withQuorum(quorum);
    return saying(this.#deliberation, this.number, "ready", agreed);
  }
}

function saying(
  { on: { hash: on } }: Deliberation,
  round: number,
  stage: ConstitutionSupport["stage"],
  choice: string | undefined,
): Saying {
  return {
    kind: "support",
    support: { on, round, stage, ...(choice === undefined ? {} : { choice }) },
  };
}
