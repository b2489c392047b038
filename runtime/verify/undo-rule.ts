/**
 * Lets the model checker ask the runtime's own rules whether a role keeps or undoes its side
 * effects, by giving them a stub role over a model ledger. A role that has aborted is in doubt
 * until the ledger decides that. A role with side effects also delays its completion until the
 * others have confirmed that their steps are finished, which is called a hold. A commit point is a
 * message after which earlier steps are never undone.
 */
import { labelOf } from "../event/addressed.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { EventFilter } from "../ledger/filter.ts";
import { hasOnceStep, hasUndoSteps } from "../monitor/local-types.ts";
import type { Finishing } from "../session/finish/complete.ts";
import { isLateCancellation, serverRoles } from "../session/finish/server-rule.ts";
import { pendingSenders } from "../session/finish/role-progress.ts";
import { deviceHosting } from "../session/journal/hosting.ts";
import { decisiveRoles, requiredRoles } from "../session/role/required-roles.ts";
import {
  awaitedCommitters,
  commitPointsOf,
  isBinding,
  serverAbort,
} from "../session/undo/commit-rule.ts";
import type { CommitPoint } from "../session/undo/commit-rule.ts";
import { failsWithoutServer, sessionDecision, serverDecision } from "../session/undo/decision.ts";
import type { Decision } from "../session/undo/decision.ts";
import { holdOf } from "../session/undo/hold.ts";
import type { Player, ModelSetting } from "./model-setting.ts";

/** The fields of an event that the runtime's undo rules read when the model checker runs them. */
export type ModelEvent = Pick<
  SignedEvent,
  "author" | "step" | "iteration" | "nonce" | "hash" | "payload"
>;

export interface ModelLedger {
  readonly events: readonly ModelEvent[];
  /** Checks whether the event with the hash `first` is in the causal past of `second`. */
  readonly isBefore: (first: string, second: string) => boolean;
}

/** The server's device id in the model. It cannot collide with a role's name. */
const SERVER = "the server";

export class UndoRule {
  /** The device id under which the role writes its events. */
  readonly device: string;
  /**
   * True if the role delays its completion even when it has nothing to undo. That needs a server,
   * and a `once` step in the role's script or, for a server's role, in any script.
   */
  readonly alwaysHolds: boolean;
  /**
   * True if the latest `decisionAt` read this role's own script or device. Otherwise its answer
   * applies to every role.
   */
  isPersonal = false;
  readonly commitPoints: readonly CommitPoint[];
  readonly #role: Finishing;
  #ledger: ModelLedger = { events: [], isBefore: () => false };

  constructor(setting: ModelSetting, player: Player) {
    const isServer = setting.server?.includes(player.script.role) === true;
    this.device = isServer ? SERVER : player.name;
    this.alwaysHolds =
      setting.server !== undefined &&
      hasOnceStep((isServer ? setting.players : [player]).map(({ script }) => script));
    this.#role = stubRole(
      setting,
      { ...player, name: this.device },
      () => this.#ledger,
      () => {
        this.isPersonal = true;
      },
    );
    this.commitPoints = commitPointsOf(this.#role.env);
  }

  /**
   * The single-device roles that the session cannot do without. Among peers, their records decide
   * the outcome.
   */
  get requiredRoles(): readonly string[] {
    return requiredRoles(this.#role.env);
  }

  /**
   * In a session with a server, the roles whose events decide the outcome: the server's own, and
   * those whose end or messages it waits for. Read this before passing any ledger to the rule.
   */
  get servedRoles(): readonly string[] {
    const senders = pendingSenders(this.#role).map(({ role }) => role);
    return [...serverRoles(this.#role.env), ...decisiveRoles(this.#role.env), ...senders];
  }

  /**
   * Returns whether the role keeps or undoes its steps after aborting, or `undefined` while it is
   * in doubt.
   */
  decisionAt(ledger: ModelLedger): Decision | undefined {
    this.#ledger = ledger;
    this.isPersonal = false;
    const role = this.#role;
    if (serverRoles(role.env).length === 0) return sessionDecision(role).decision;
    // A client may have to decide without the server's outcome, because it can lose its connection
    // at any point.
    return serverDecision(role) ?? (failsWithoutServer(role) ? "undo" : undefined);
  }

  /**
   * Checks whether the role, having aborted, must wait for a possible commit point before it
   * undoes.
   * @param hasOwn true if the ledger has the role's own messages. If not, any message that a commit
   * point needs is assumed sent
   */
  awaitsCommitAt(ledger: ModelLedger, hasOwn: boolean): boolean {
    this.#ledger = ledger;
    const { env } = this.#role;
    const points = this.commitPoints.map((point) => (hasOwn ? point : { ...point, needs: [] }));
    return awaitedCommitters(env, env.script.role, points).length > 0;
  }

  /**
   * Counts the commit points in the ledger that take effect. If the server has aborted, a client's
   * commit point counts only if it is in the causal past of that abort. The real server lists those
   * in a final record, which the model lacks.
   */
  commitsAt(ledger: ModelLedger): number {
    this.#ledger = ledger;
    const { env } = this.#role;
    const abort = serverAbort(env);
    const { length: serverRoleCount } = serverRoles(env);
    // Ask as a device other than the server, for which `isBinding` would accept every commit point.
    const client = { ...env, device: { ...env.device, id: "" } };
    return env.ledger.events({ session: "" }).filter((event) => {
      if (!this.isCommit(event)) return false;
      // If the server has several roles, count only its own commit points, because the model does
      // not order those roles' events.
      if (event.author === SERVER || serverRoleCount > 1) return event.author === SERVER;
      return abort ? ledger.isBefore(event.hash, abort.hash) : isBinding(client, event);
    }).length;
  }

  isCommit({ author, step }: Pick<ModelEvent, "author" | "step">): boolean {
    return this.commitPoints.some(
      ({ device, label }) => device === author && label === labelOf(step),
    );
  }

  /**
   * Returns whether a role with something to undo completes, aborts or waits after its script has
   * returned.
   */
  holdAt(ledger: ModelLedger): "completes" | "aborts" | "waits" {
    this.#ledger = ledger;
    const step = holdOf(this.#role)
      ?.wait("", () => undefined)
      .next();
    if (step === undefined) return "completes";
    if (step.done !== true) return "waits";
    return step.value === undefined ? "completes" : "aborts";
  }
}

/**
 * Builds the stub role on which the model checker runs the runtime's undo rules. It calls `onSelf`
 * whenever a rule reads the role's own script or device.
 */
function stubRole(
  setting: ModelSetting,
  { name, script }: Player,
  current: () => ModelLedger,
  onSelf: () => void,
): Finishing {
  const { players, server } = setting;
  const participants = {
    ...setting.participants,
    ...Object.fromEntries((server ?? []).map((role) => [role, SERVER])),
  };
  const params = Object.fromEntries(
    players.flatMap((each) => Object.entries(setting.paramsOf(each.script, participants))),
  );
  const events = ({ step, authors }: EventFilter): readonly ModelEvent[] =>
    current().events.filter(
      (event) => (step ?? event.step) === event.step && authors?.includes(event.author) !== false,
    );
  const isBefore = (first: string, second: string): boolean => current().isBefore(first, second);
  // The clock jumps at each reading, so that every finite deadline has passed by the next one.
  let epoch = 0;
  const time = { epoch: (): number => (epoch += 1_000_000) };
  const env = {
    session: { id: "", participants, params, origin: { kind: "opened" } },
    get script() {
      onSelf();
      return script;
    },
    scripts: Object.fromEntries(players.map((each) => [each.script.role, each.script])),
    get device() {
      onSelf();
      return { id: name };
    },
    hosting: {
      ...deviceHosting(undefined),
      ...(server && { rule: { decider: "server", server: SERVER } }),
    },
    keepDeadline: (_: string, deadline: number) => deadline,
    effects: { hasUndo: server === undefined || hasUndoSteps(script), all: new Map() },
    ledger: { events, subscribe: () => () => undefined },
    past: { isComplete: (): boolean => true, isBefore },
    time,
  };
  const scope = { time, sessions: [], signals: [], onWaiting: (): void => undefined };
  const role: Finishing = asRole({
    env,
    abort: { ...scope, waitAt: () => scope },
    callees: [],
    records: {
      isLate: (abort: SignedEvent) => server !== undefined && isLateCancellation(role.env, abort),
    },
    writer: { writeStep: (): void => undefined },
  });
  return role;
}

function asRole(parts: object): Finishing;
// An unchecked cast: the runtime's undo rules take a whole role, but read only the parts given
// here.
function asRole(parts: object): object {
  return parts;
}
