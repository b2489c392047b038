/** Runs the runtime's own rules for `undo` on a model's ledger. */
import type { Participants } from "../../dsl/role.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { EventFilter } from "../ledger/filter.ts";
import type { Finishing } from "../session/finish/complete.ts";
import { Confirmation } from "../session/finish/confirmation.ts";
import { requiredRoles } from "../session/finish/standing.ts";
import { deviceHosting } from "../session/journal/hosting.ts";
import { outlookOf } from "../session/undo/decision.ts";
import type { Decision } from "../session/undo/decision.ts";
import { holdOf } from "../session/undo/hold.ts";
import type { Player, WorldSetting } from "./world.ts";

/** The fields of an event that the rules read. */
export type ModelEvent = Pick<SignedEvent, "author" | "step" | "hash" | "payload">;

export interface ModelLedger {
  readonly events: readonly ModelEvent[];
  readonly isBefore: (first: string, second: string) => boolean;
}

export class UndoRule {
  /** Whether the last decision has looked at who is asking. If not, it is every role's. */
  isPersonal = false;
  readonly #role: Finishing;
  #ledger: ModelLedger = { events: [], isBefore: () => false };

  constructor({ participants, players }: WorldSetting, player: Player) {
    this.#role = roleOf(
      participants,
      players,
      player,
      () => this.#ledger,
      () => {
        this.isPersonal = true;
      },
    );
  }

  get requiredRoles(): readonly string[] {
    return requiredRoles(this.#role);
  }

  /** What the role does with its steps once it has aborted; `undefined` while it is in doubt. */
  decisionAt(ledger: ModelLedger): Decision | undefined {
    [this.#ledger, this.isPersonal] = [ledger, false];
    return outlookOf(this.#role).decision;
  }

  /** What the role does once its script has returned, if it has something to undo. */
  holdAt(ledger: ModelLedger): "completes" | "aborts" | "waits" {
    this.#ledger = ledger;
    const step = holdOf(this.#role)?.wait("").next();
    if (step === undefined) return "completes";
    if (step.done !== true) return "waits";
    return step.value === undefined ? "completes" : "aborts";
  }
}

function roleOf(
  participants: Participants,
  players: readonly Player[],
  { name, script }: Player,
  current: () => ModelLedger,
  onSelf: () => void,
): Finishing {
  const events = ({ step, authors }: EventFilter): readonly ModelEvent[] =>
    current().events.filter(
      (event) => (step ?? event.step) === event.step && authors?.includes(event.author) !== false,
    );
  const isBefore = (first: string, second: string): boolean => current().isBefore(first, second);
  // Every finite deadline has passed when the clock is next read.
  let epoch = 0;
  const time = { epoch: (): number => (epoch += 1_000_000) };
  const env = {
    session: { id: "", participants },
    get script() {
      onSelf();
      return script;
    },
    scripts: Object.fromEntries(players.map((each) => [each.script.role, each.script])),
    get device() {
      onSelf();
      return { id: name };
    },
    hosting: deviceHosting(undefined),
    effects: { hasUndo: true },
    ledger: { events },
    past: { isComplete: (): boolean => true, isBefore },
    time,
  };
  const scope = { time, sessions: [], signals: [], onWaiting: (): void => undefined };
  const role = standIn({
    env,
    abort: { ...scope, waitAt: () => scope },
    callees: [],
    records: { isLate: () => false },
  });
  return { ...role, confirmation: new Confirmation(role.env) };
}

function standIn(parts: object): Finishing;
// The rules take a whole role, but read only these parts of it.
function standIn(parts: object): object {
  return parts;
}
