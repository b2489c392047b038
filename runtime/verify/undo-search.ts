/**
 * Model-checks compensation, which has three properties:
 *
 * - `atomic`: all roles keep their side effects, or all undo them.
 * - `final`: no role undoes a step that a commit point, a message that makes earlier steps final,
 *   covers.
 * - `doubt`: no role waits for ever to learn whether to keep or undo.
 *
 * The deciders are the roles whose records settle this. A decider writes its messages, usually a
 * confirmation that its steps are finished, and an end record: a completion or an abort. The other
 * roles, the followers, only read those records.
 *
 * For each run of the scripts, the search builds every causally closed ledger of the deciders'
 * entries, one entry at a time, while any role may be cancelled or time out at any point. Those
 * ledgers are also all the views that a device can have. So the roles can disagree only if one
 * ledger contains both a view that keeps and a view that undoes.
 */
import { confirmedStep } from "../event/record.ts";
import { getOrMake } from "../get-or-make.ts";
import { hasUndoSteps } from "../monitor/local-types.ts";
import type { Decision } from "../session/undo/decision.ts";
import { isWithin, mergeClocks } from "./history.ts";
import type { Clock } from "./history.ts";
import { StateSearch } from "./search.ts";
import type { Claim, SearchOptions } from "./search.ts";
import type { TraceStep } from "./trace.ts";
import { EntryTable, hasAborted, hasCompleted, seenText, traceStepOf } from "./undo-ledger.ts";
import type { Entries, Entry, EntryKind } from "./undo-ledger.ts";
import { UndoRule } from "./undo-rule.ts";
import type { ModelEvent, ModelLedger } from "./undo-rule.ts";
import { undoRunsOf } from "./undo-runs.ts";
import type { UndoRun } from "./undo-runs.ts";
import type { Player, ModelSetting } from "./model-setting.ts";

/** A player of the model, with the runtime's rules for keeping or undoing its steps. */
interface ModelRole {
  readonly player: Player;
  readonly rule: UndoRule;
}

/**
 * A model ledger, with the conclusions that roles can have drawn from any causally closed part of
 * it.
 */
interface Ledger {
  readonly entries: Entries;
  /** The model ledger's entries in one possible order of writing, for counterexample traces. */
  readonly order: readonly Entry[];
  /**
   * The cached answers of the keep-or-undo rules, by question. Model runs that reach the same
   * ledger share them.
   */
  readonly answers: Map<string, string>;
  /**
   * For "keep" and "undo", the trace step of a role that decides so after seeing some part of this
   * ledger.
   */
  outcomes: Partial<Record<Decision, TraceStep>>;
  /** The highest number of effective commit points in any causally closed part of the ledger. */
  commits: number;
  /**
   * The undo whose role has seen the fewest effective commit points (messages that make earlier
   * steps final). If that is fewer than `commits`, the role has undone a committed step.
   */
  undone?: Undone | undefined;
  /**
   * For each decider (a role whose records decide between keep and undo) that waits after its
   * confirmation, the smallest views of this ledger, as vector clocks, in which its rule lets it
   * complete. Its completion has one of them in its causal past.
   */
  releases: readonly (readonly Clock[])[];
}

/** A role's decision to undo, with the number of effective commit points that it had seen. */
interface Undone {
  readonly commits: number;
  readonly step: TraceStep;
}

export class UndoSearch {
  /** The shortest trace for each violated property. */
  readonly violations = new Map<Claim, readonly TraceStep[]>();
  readonly #setting: ModelSetting;
  readonly #options: SearchOptions;
  readonly #roles: readonly ModelRole[];
  readonly #deciders: readonly ModelRole[];
  /**
   * In a session without a server, the confirmations of finished steps from the roles that do not
   * decide on `undo`. A missing confirmation only delays a completion, so assuming that all have
   * arrived still allows every order.
   */
  readonly #assumedConfirmations: readonly ModelEvent[];
  readonly #hasRequiredRole: boolean;
  /** The cached answers of the runtime's keep-or-undo rules, by the model ledger's key. */
  readonly #answers = new Map<string, Map<string, string>>();
  /**
   * For each end record, the entries that the rules have looked for in its causal past. Trying
   * every possible past would be too slow, so the search tries the record's minimal past plus any
   * subset of these entries. No other entry changes an answer.
   */
  readonly #soughtInPast = new Map<string, Set<string>>();
  readonly #entries = new EntryTable();
  /**
   * False once a pass has added to `#soughtInPast`. The search then repeats, to try the additional
   * causal pasts.
   */
  #isStable = false;
  #scriptStates = 0;

  /**
   * Determines the deciders: the required roles (single-device roles that the session cannot do
   * without), the authors of commit points and, with a server, `servedRoles`. If no role is
   * required, all roles decide, as in the runtime.
   * @param setting a model in which any wait can time out at any moment
   */
  constructor(setting: ModelSetting, options: SearchOptions) {
    this.#setting = setting;
    this.#options = options;
    this.#roles = setting.players.map((player) => ({
      player,
      rule: new UndoRule(setting, player),
    }));
    const required = this.#roles[0]?.rule.requiredRoles ?? [];
    this.#hasRequiredRole = required.length > 0;
    const served = setting.server && this.#roles[0]?.rule.servedRoles;
    const committers = this.#roles[0]?.rule.commitPoints.map(({ role }) => role) ?? [];
    const deciding = new Set([...required, ...committers, ...(served ?? [])]);
    this.#deciders = this.#roles.filter(
      ({ player }) => !this.#hasRequiredRole || deciding.has(player.script.role),
    );
    this.#assumedConfirmations = this.#roles
      .filter((modelRole) => served === undefined && !this.#deciders.includes(modelRole))
      .map(({ player: { name, script } }) => ({
        author: name,
        step: confirmedStep(script.role),
        iteration: 0,
        nonce: 0,
        hash: name,
        payload: null,
      }));
  }

  /**
   * True if roles wait for the others' confirmations before they complete, as they do with a server
   * or a required role. Otherwise the model has only end records, and no messages or confirmations.
   */
  get #waitsBeforeCompleting(): boolean {
    return this.#hasRequiredRole || this.#setting.server !== undefined;
  }

  /** The number of states explored: those of the scripts, plus the distinct ledgers. */
  get size(): number {
    return this.#scriptStates + this.#answers.size;
  }

  /**
   * Searches the model for violations of the compensation properties.
   * @returns false if it stopped at the state limit
   */
  run(): boolean {
    // Crashes need no search, because a crash only leaves records unwritten, as every smaller
    // ledger does.
    const scripts = new StateSearch(this.#setting, {
      ...this.#options,
      faults: 0,
      hasHistory: true,
    });
    const isExhaustive = scripts.run();
    this.#scriptStates = scripts.size;
    if (!isExhaustive) return false;
    const deciders = this.#deciders.map((modelRole) => this.#roles.indexOf(modelRole));
    const runs = undoRunsOf(scripts, deciders, this.#waitsBeforeCompleting);
    while (!this.#isStable) {
      this.#isStable = true;
      if (!runs.every((run) => this.#explore(run))) return false;
    }
    return true;
  }

  /**
   * Explores a run's possible ledgers in order of size, so that each has inherited the conclusions
   * of the smaller ledgers that it contains before it is checked.
   * @returns false if it stopped at the state limit
   */
  #explore(run: UndoRun): boolean {
    const none = run.deciders.map(() => []);
    let layer: readonly Ledger[] = [
      {
        entries: none,
        order: [],
        answers: this.#answersAt(""),
        outcomes: {},
        commits: 0,
        releases: none,
      },
    ];
    while (layer.length > 0) {
      const next = new Map<string, Ledger>();
      for (const ledger of layer) {
        if (this.size > this.#options.limit) return false;
        this.#options.onState?.();
        this.#recordDecisions(ledger, run);
        this.#recordCommits(ledger);
        this.#checkProperties(ledger, run);
        for (const entry of run.deciders.flatMap((_, at) => this.#nextEntries(ledger, run, at)))
          this.#extend(ledger, entry, next);
      }
      layer = [...next.values()];
    }
    return true;
  }

  /**
   * Adds the model ledger with one more entry to `next`, or merges into it if another order of
   * entries has reached it.
   */
  #extend(ledger: Ledger, entry: Entry, next: Map<string, Ledger>): void {
    const entries = ledger.entries.map((own, at) => (at === entry.decider ? [...own, entry] : own));
    const key = entries.map((own) => own.at(-1)?.hash).join();
    const larger = getOrMake(next, key, () => ({
      ...ledger,
      entries,
      order: [...ledger.order, entry],
      answers: this.#answersAt(key),
    }));
    larger.outcomes = { ...ledger.outcomes, ...larger.outcomes };
    larger.commits = Math.max(larger.commits, ledger.commits);
    larger.undone = withFewerCommits(larger.undone, ledger.undone);
    larger.releases = larger.releases.map((own, at) =>
      minimalClocks(own, ledger.releases[at] ?? []),
    );
  }

  #answersAt(key: string): Map<string, string> {
    return getOrMake(this.#answers, key, () => new Map<string, string>());
  }

  /**
   * Records each role's decision for the case that it has seen exactly this ledger. A role keeps
   * its steps by completing, and an aborted role asks its rule. A waiting decider that may complete
   * only gains an entry in `releases`, because it can still abort before it writes its completion.
   */
  #recordDecisions(ledger: Ledger, run: UndoRun): void {
    const { entries } = ledger;
    const whole = entries.map(({ length }) => length);
    const note = (decision: Decision, { player: { name } }: ModelRole, seen?: string): void => {
      if (ledger.outcomes[decision] !== undefined) return;
      const text = `${decision === "keep" ? "keeps" : "undoes"} its steps`;
      const step = traceNote(name, text + (seen ?? seenText(name, whole, entries)));
      ledger.outcomes = { ...ledger.outcomes, [decision]: step };
    };
    for (const [at, modelRole] of this.#deciders.entries()) {
      // A deciding role with nothing to undo keeps nothing by completing, so its completion means
      // "keep" only once all deciders have completed.
      const completionMeansKeep = run.deciders[at]?.hasUndo === true || entries.every(hasCompleted);
      if (completionMeansKeep && hasCompleted(entries[at] ?? [])) note("keep", modelRole, "");
    }
    for (const modelRole of this.#abortedRoles(entries)) {
      const decision = this.#undoDecision(modelRole, ledger);
      if (decision === "keep" || decision === "undo") note(decision, modelRole);
    }
    for (const modelRole of this.#rolesAwaitingCompletion(entries, run)) {
      if (this.#completionVerdict(modelRole, ledger) !== "completes") continue;
      const at = this.#deciders.indexOf(modelRole);
      if (at < 0) note("keep", modelRole);
      else
        ledger.releases = ledger.releases.with(
          at,
          minimalClocks(ledger.releases[at] ?? [], [whole]),
        );
    }
  }

  /**
   * Records how many commit points take effect in exactly this model ledger, and whether a role
   * that has seen it undoes its steps.
   */
  #recordCommits(ledger: Ledger): void {
    const { entries } = ledger;
    const rule = this.#roles[0]?.rule;
    if (rule === undefined || rule.commitPoints.length === 0) return;
    const commits = Number(this.#askRule(ledger, "commits", (all) => String(rule.commitsAt(all))));
    ledger.commits = Math.max(ledger.commits, commits);
    const name = this.#abortedRoles(entries).find(
      (modelRole) =>
        this.#undoDecision(modelRole, ledger) === "undo" && !this.#isInDoubt(modelRole, ledger),
    )?.player.name;
    if (name === undefined) return;
    const seen = seenText(
      name,
      entries.map(({ length }) => length),
      entries,
    );
    ledger.undone = withFewerCommits(ledger.undone, {
      commits,
      step: traceNote(name, `undoes its steps${seen}`),
    });
  }

  /**
   * Checks whether an aborted role that has seen this ledger must keep waiting, for the outcome or
   * for a possible commit point.
   */
  #isInDoubt(modelRole: ModelRole, ledger: Ledger): boolean {
    const decision = this.#undoDecision(modelRole, ledger);
    if (decision !== "undo" || modelRole.rule.commitPoints.length === 0)
      return decision === "doubt";
    const awaits = (all: ModelLedger): string =>
      String(modelRole.rule.awaitsCommitAt(all, this.#deciders.includes(modelRole)));
    return this.#askRule(ledger, `awaits ${modelRole.player.name}`, awaits) === "true";
  }

  /**
   * Records the properties that this ledger violates. Not knowing whether to keep or undo is a
   * violation only once every role that decides it has ended or is itself waiting.
   */
  #checkProperties(ledger: Ledger, run: UndoRun): void {
    const { entries, order } = ledger;
    const { keep, undo } = ledger.outcomes;
    const violate = (property: Claim, ...ends: readonly TraceStep[]): void => {
      if ((this.violations.get(property)?.length ?? Infinity) <= order.length + ends.length) return;
      this.violations.set(property, [...order.map((each) => traceStepOf(each, entries)), ...ends]);
    };
    if (keep !== undefined && undo !== undefined) violate("atomic", keep, undo);
    if (ledger.undone && ledger.undone.commits < ledger.commits)
      violate("final", ledger.undone.step);
    const waiting = this.#rolesAwaitingCompletion(entries, run).filter(
      (one) => this.#completionVerdict(one, ledger) === "waits",
    );
    const haveDecidersStopped = this.#deciders.every((modelRole, at) => {
      const own = entries[at] ?? [];
      return hasAborted(own) || hasCompleted(own) || waiting.includes(modelRole);
    });
    if (!haveDecidersStopped) return;
    const inDoubt = this.#abortedRoles(entries).filter((one) => this.#isInDoubt(one, ledger));
    const [modelRole] = [...waiting, ...inDoubt];
    if (modelRole !== undefined)
      violate("doubt", traceNote(modelRole.player.name, "stays in doubt"));
  }

  /**
   * Returns the roles with an `undo` that have aborted. A role that is not a decider may have
   * aborted at any point, so it is always included.
   */
  #abortedRoles(entries: Entries): readonly ModelRole[] {
    return this.#roles.filter((modelRole) => {
      const own = entries[this.#deciders.indexOf(modelRole)];
      return hasUndoSteps(modelRole.player.script) && (own === undefined || hasAborted(own));
    });
  }

  /** Returns the roles that have something to undo, and are waiting to complete. */
  #rolesAwaitingCompletion(entries: Entries, run: UndoRun): readonly ModelRole[] {
    const isHeld = (at: number): boolean =>
      this.#mustWait(run, at) && entries[at]?.at(-1)?.kind === "confirmation";
    return [
      ...this.#deciders.filter((_, at) => isHeld(at)),
      ...run.followers.flatMap(({ player, returned }) =>
        hasMessagesOf(returned, entries) ? (this.#roles[player] ?? []) : [],
      ),
    ];
  }

  /**
   * Checks whether the decider at this position waits for the others before it completes. A decider
   * is a role whose records decide whether steps are undone.
   */
  #mustWait({ deciders }: UndoRun, at: number): boolean {
    return deciders[at]?.hasUndo === true || this.#deciders[at]?.rule.alwaysHolds === true;
  }

  /**
   * Returns the positions of the deciders on this role's device, including the role itself. They
   * complete together or not at all.
   */
  #decidersOnDevice({ rule }: ModelRole): readonly number[] {
    return this.#deciders.flatMap((each, at) => (each.rule.device === rule.device ? at : []));
  }

  /**
   * Returns the minimal causal pasts at which all the given deciders (roles whose records settle
   * the session's outcome) may complete.
   */
  #completionPasts(
    { entries, releases }: Ledger,
    run: UndoRun,
    siblings: readonly number[],
  ): readonly Clock[] {
    let pasts: readonly Clock[] = [entries.map(() => 0)];
    for (const at of siblings) {
      const last = entries[at]?.at(-1);
      if (last?.kind === "completion") return [last.clock];
      if (last?.kind !== "confirmation") return [];
      const own = this.#mustWait(run, at) ? (releases[at] ?? []) : [last.clock];
      pasts = pasts.flatMap((past) => own.map((each) => mergeClocks(past, each)));
    }
    return pasts;
  }

  /**
   * Returns the entries that a decider (a role whose records decide on `undo`) can write next: an
   * abort, and its next message, confirmation or completion if the ledger has everything that
   * precedes it.
   */
  #nextEntries(ledger: Ledger, run: UndoRun, decider: number): readonly Entry[] {
    const { entries } = ledger;
    const own = entries[decider] ?? [];
    const history = run.deciders[decider];
    const modelRole = this.#deciders[decider];
    if (!history || !modelRole || hasAborted(own) || hasCompleted(own)) return [];
    const author = modelRole.rule.device;
    const index = own.length;
    const known = own.at(-1)?.clock ?? entries.map(() => 0);
    const records = (kind: EntryKind, past: Clock): readonly Entry[] =>
      this.#candidatePasts(entries, `${decider} ${index} ${kind}`, past).map((clock) =>
        this.#entries.after(own, modelRole.player, { author, decider, kind, clock }),
      );
    const aborts = [...records("timeout", known), ...records("cancellation", known)];
    const { sent, returned } = history;
    if (own.at(-1)?.kind === "confirmation") {
      const siblings = this.#decidersOnDevice(modelRole);
      const hasDeviceCompleted = siblings.some((at) => hasCompleted(entries[at] ?? []));
      const pasts = this.#completionPasts(ledger, run, siblings);
      return [
        ...(hasDeviceCompleted ? [] : aborts),
        ...pasts.flatMap((past) => records("completion", past)),
      ];
    }
    const message = sent[index];
    if (message !== undefined) {
      const { slot, clock } = message;
      if (!hasMessagesOf(clock.with(decider, index), entries)) return aborts;
      const entry = this.#entries.after(
        own,
        modelRole.player,
        { author, decider, kind: "message", clock },
        slot,
      );
      return this.#isCommitAfterAbort(entry, modelRole, entries) ? aborts : [...aborts, entry];
    }
    if (returned === undefined || !hasMessagesOf(returned, entries)) return aborts;
    return [
      ...aborts,
      ...records(this.#waitsBeforeCompleting ? "confirmation" : "completion", returned),
    ];
  }

  /**
   * Checks whether a message is a commit point that a server would not send, because one of its
   * roles has aborted.
   */
  #isCommitAfterAbort(message: Entry, modelRole: ModelRole, entries: Entries): boolean {
    return (
      modelRole.rule.isCommit(message) &&
      this.#decidersOnDevice(modelRole).some((at) => hasAborted(entries[at] ?? []))
    );
  }

  /**
   * Returns the causal pasts to try for a role's completion or abort record: `past`, joined with
   * each subset of the ledger entries that the runtime's undo rules have looked for.
   */
  #candidatePasts(entries: Entries, record: string, past: Clock): readonly Clock[] {
    const sought = this.#soughtInPast.get(record);
    if (sought === undefined) return [past];
    const pasts = new Map([[past.join(), past]]);
    for (const { decider, index, clock } of entries.flat()) {
      if (!sought.has(`${decider} ${index}`)) continue;
      for (const more of [...pasts.values()].map((each) => mergeClocks(each, clock)))
        pasts.set(more.join(), more);
    }
    return [...pasts.values()];
  }

  /**
   * Returns "keep", "undo" or "doubt" for an aborted role that has seen this ledger. An answer that
   * does not depend on the role is cached for all roles.
   */
  #undoDecision({ player, rule }: ModelRole, ledger: Ledger): string {
    const decide = (all: ModelLedger): string => {
      const decision = rule.decisionAt(all) ?? "doubt";
      if (!rule.isPersonal) ledger.answers.set("decision", decision);
      return decision;
    };
    return (
      ledger.answers.get("decision") ?? this.#askRule(ledger, `decision ${player.name}`, decide)
    );
  }

  /**
   * Returns "completes", "aborts" or "waits" for a role whose script has returned, and that has
   * seen this ledger.
   */
  #completionVerdict({ player, rule }: ModelRole, ledger: Ledger): string {
    return this.#askRule(ledger, `hold ${player.name}`, (all) => rule.holdAt(all));
  }

  /** Evaluates a keep-or-undo rule on the model ledger, and caches the answer under `question`. */
  #askRule(
    { entries, answers }: Ledger,
    question: string,
    answer: (ledger: ModelLedger) => string,
  ): string {
    return getOrMake(answers, question, () => {
      const events = entries.flat();
      const find = (wanted: string) => events.find(({ hash }) => hash === wanted);
      return answer({
        events: [...events, ...this.#assumedConfirmations],
        isBefore: (one, other) => this.#isBefore(find(one), find(other)),
      });
    });
  }

  /**
   * Checks whether `first` is in the causal past of `second`. If not, remembers the question, so
   * that the next pass also tries a past in which it is.
   */
  #isBefore(first: Entry | undefined, second: Entry | undefined): boolean {
    if (first === undefined || second === undefined || first === second) return false;
    if (first.index < (second.clock[first.decider] ?? 0)) return true;
    const record = `${second.decider} ${second.index} ${second.kind}`;
    const sought = getOrMake(this.#soughtInPast, record, () => new Set<string>());
    const place = `${first.decider} ${first.index}`;
    if (!sought.has(place)) this.#isStable = false;
    sought.add(place);
    return false;
  }
}

/** Checks that the ledger has all messages in `clock`, and no abort in the place of one. */
function hasMessagesOf(clock: Clock, entries: Entries): boolean {
  return clock.every((count, at) => count === 0 || entries[at]?.[count - 1]?.kind === "message");
}

/** Merges two sets of causal pasts, and keeps only the minimal ones. */
function minimalClocks(some: readonly Clock[], more: readonly Clock[]): readonly Clock[] {
  const added = more.filter((clock) => !some.some((other) => isWithin(other, clock)));
  return [...some.filter((clock) => !added.some((other) => isWithin(other, clock))), ...added];
}

function withFewerCommits(one: Undone | undefined, other: Undone | undefined): Undone | undefined {
  return (other?.commits ?? Infinity) < (one?.commits ?? Infinity) ? other : one;
}

function traceNote(device: string, text: string): TraceStep {
  return { device, kind: "does", label: "", from: [], text };
}
