/**
 * Model-checks compensation. For each run of the scripts, it builds every causally closed ledger
 * one entry at a time, while any role may be cancelled or time out at any point.
 *
 * Those ledgers are also all the views that a device can have. So the roles agree unless one ledger
 * contains both a view that keeps and a view that undoes. Likewise, no commit point may count
 * beyond those that a role knew of when it undid its steps.
 */
import { confirmedStep } from "../event/record.ts";
import { getOrMake } from "../get-or-make.ts";
import { hasUndoSteps } from "../monitor/local-types.ts";
import type { Decision } from "../session/undo/decision.ts";
import { isWithin, joined } from "./history.ts";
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
import type { Player, ModelSetting } from "./world.ts";

interface Party {
  readonly player: Player;
  readonly rule: UndoRule;
}

/**
 * A model ledger, with the conclusions that roles can have drawn from any causally closed part of
 * it.
 */
interface Ledger {
  readonly entries: Entries;
  /** The entries in one possible order of writing, for traces. */
  readonly order: readonly Entry[];
  /** The cached answers of the rules, by question. Runs that reach the same ledger share them. */
  readonly answers: Map<string, string>;
  outcomes: Partial<Record<Decision, TraceStep>>;
  /**
   * The highest number of effective commit points in any part of the ledger. `undone` has the
   * lowest in a part at which a role undoes.
   */
  commits: number;
  undone?: Undone | undefined;
  /** For each decider with something to undo, the minimal causal pasts at which it may complete. */
  releases: readonly (readonly Clock[])[];
}

interface Undone {
  readonly commits: number;
  readonly step: TraceStep;
}

export class UndoSearch {
  /** The shortest trace for each violated property. */
  readonly violations = new Map<Claim, readonly TraceStep[]>();
  readonly #setting: ModelSetting;
  readonly #options: SearchOptions;
  readonly #parties: readonly Party[];
  readonly #deciders: readonly Party[];
  /**
   * Among peers, the confirmations of the roles that do not decide. Those only delay a completion,
   * so assuming them allows every order.
   */
  readonly #assumed: readonly ModelEvent[];
  readonly #hasRequired: boolean;
  /** The rules' cached answers, by ledger key. */
  readonly #answers = new Map<string, Map<string, string>>();
  /**
   * For each end record, the entries that the rules have looked for in its causal past. The search
   * tries the record's minimal past plus any of those entries, because no other entry changes an
   * answer.
   */
  readonly #sought = new Map<string, Set<string>>();
  readonly #entries = new EntryTable();
  #isStable = false;
  #scriptStates = 0;

  /**
   * Determines which roles decide.
   * @param setting a model in which any wait can time out at any moment
   */
  constructor(setting: ModelSetting, options: SearchOptions) {
    this.#setting = setting;
    this.#options = options;
    this.#parties = setting.players.map((player) => ({
      player,
      rule: new UndoRule(setting, player),
    }));
    const required = this.#parties[0]?.rule.requiredRoles ?? [];
    this.#hasRequired = required.length > 0;
    const served = setting.server && this.#parties[0]?.rule.servedRoles;
    const committers = this.#parties[0]?.rule.commitPoints.map(({ role }) => role) ?? [];
    const deciding = new Set([...required, ...committers, ...(served ?? [])]);
    this.#deciders = this.#parties.filter(
      ({ player }) => !this.#hasRequired || deciding.has(player.script.role),
    );
    this.#assumed = this.#parties
      .filter((party) => served === undefined && !this.#deciders.includes(party))
      .map(({ player: { name, script } }) => ({
        author: name,
        step: confirmedStep(script.role),
        iteration: 0,
        nonce: 0,
        hash: name,
        payload: null,
      }));
  }

  /** True if roles wait before they complete, which peers without required roles do not. */
  get #hasHolds(): boolean {
    return this.#hasRequired || this.#setting.server !== undefined;
  }

  get size(): number {
    return this.#scriptStates + this.#answers.size;
  }

  /**
   * Runs the search.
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
    const deciders = this.#deciders.map((party) => this.#parties.indexOf(party));
    const runs = undoRunsOf(scripts, deciders, this.#hasHolds);
    while (!this.#isStable) {
      this.#isStable = true;
      if (!runs.every((run) => this.#explore(run))) return false;
    }
    return true;
  }

  /**
   * Explores a run's ledgers in order of size, so that each has inherited the conclusions of all
   * its parts before it is checked.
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
        this.#conclude(ledger, run);
        this.#concludeCommits(ledger);
        this.#judge(ledger, run);
        for (const entry of run.deciders.flatMap((_, at) => this.#nextEntries(ledger, run, at)))
          this.#extend(ledger, entry, next);
      }
      layer = [...next.values()];
    }
    return true;
  }

  /** Adds the ledger with one more entry to `next`, or merges into it if another order has reached it. */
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
    larger.undone = earliest(larger.undone, ledger.undone);
    larger.releases = larger.releases.map((own, at) => least(own, ledger.releases[at] ?? []));
  }

  #answersAt(key: string): Map<string, string> {
    return getOrMake(this.#answers, key, () => new Map<string, string>());
  }

  /** Records each role's decision for the case that it has seen exactly this ledger. */
  #conclude(ledger: Ledger, run: UndoRun): void {
    const { entries } = ledger;
    const whole = entries.map(({ length }) => length);
    const note = (decision: Decision, { player: { name } }: Party, seen?: string): void => {
      if (ledger.outcomes[decision] !== undefined) return;
      const text = `${decision === "keep" ? "keeps" : "undoes"} its steps`;
      const step = does(name, text + (seen ?? seenText(name, whole, entries)));
      ledger.outcomes = { ...ledger.outcomes, [decision]: step };
    };
    for (const [at, party] of this.#deciders.entries()) {
      const isKept = run.deciders[at]?.hasUndo === true || entries.every(hasCompleted);
      if (isKept && hasCompleted(entries[at] ?? [])) note("keep", party, "");
    }
    for (const party of this.#aborted(entries)) {
      const decision = this.#decision(party, ledger);
      if (decision === "keep" || decision === "undo") note(decision, party);
    }
    for (const party of this.#held(entries, run)) {
      if (this.#hold(party, ledger) !== "completes") continue;
      const at = this.#deciders.indexOf(party);
      if (at < 0) note("keep", party);
      else ledger.releases = ledger.releases.with(at, least(ledger.releases[at] ?? [], [whole]));
    }
  }

  #concludeCommits(ledger: Ledger): void {
    const { entries } = ledger;
    const rule = this.#parties[0]?.rule;
    if (rule === undefined || rule.commitPoints.length === 0) return;
    const commits = Number(this.#ask(ledger, "commits", (all) => String(rule.commitsAt(all))));
    ledger.commits = Math.max(ledger.commits, commits);
    const name = this.#aborted(entries).find(
      (party) => this.#decision(party, ledger) === "undo" && !this.#isInDoubt(party, ledger),
    )?.player.name;
    if (name === undefined) return;
    const seen = seenText(
      name,
      entries.map(({ length }) => length),
      entries,
    );
    ledger.undone = earliest(ledger.undone, {
      commits,
      step: does(name, `undoes its steps${seen}`),
    });
  }

  #isInDoubt(party: Party, ledger: Ledger): boolean {
    const decision = this.#decision(party, ledger);
    if (decision !== "undo" || party.rule.commitPoints.length === 0) return decision === "doubt";
    const awaits = (all: ModelLedger): string =>
      String(party.rule.awaitsCommitAt(all, this.#deciders.includes(party)));
    return this.#ask(ledger, `awaits ${party.player.name}`, awaits) === "true";
  }

  #judge(ledger: Ledger, run: UndoRun): void {
    const { entries, order } = ledger;
    const { keep, undo } = ledger.outcomes;
    const violate = (property: Claim, ...ends: readonly TraceStep[]): void => {
      if ((this.violations.get(property)?.length ?? Infinity) <= order.length + ends.length) return;
      this.violations.set(property, [...order.map((each) => traceStepOf(each, entries)), ...ends]);
    };
    if (keep !== undefined && undo !== undefined) violate("atomic", keep, undo);
    if (ledger.undone && ledger.undone.commits < ledger.commits)
      violate("final", ledger.undone.step);
    const waiting = this.#held(entries, run).filter((one) => this.#hold(one, ledger) === "waits");
    const isAtRest = this.#deciders.every((party, at) => {
      const own = entries[at] ?? [];
      return hasAborted(own) || hasCompleted(own) || waiting.includes(party);
    });
    if (!isAtRest) return;
    const open = this.#aborted(entries).filter((one) => this.#isInDoubt(one, ledger));
    const [party] = [...waiting, ...open];
    if (party !== undefined) violate("doubt", does(party.player.name, "stays in doubt"));
  }

  /**
   * Returns the roles with an `undo` that have aborted. A role that is not a decider may have
   * aborted at any point, so it is always included.
   */
  #aborted(entries: Entries): readonly Party[] {
    return this.#parties.filter((party) => {
      const own = entries[this.#deciders.indexOf(party)];
      return hasUndoSteps(party.player.script) && (own === undefined || hasAborted(own));
    });
  }

  /** Returns the roles that have something to undo, and are waiting to complete. */
  #held(entries: Entries, run: UndoRun): readonly Party[] {
    const isHeld = (at: number): boolean =>
      this.#holds(run, at) && entries[at]?.at(-1)?.kind === "confirmation";
    return [
      ...this.#deciders.filter((_, at) => isHeld(at)),
      ...run.followers.flatMap(({ player, returned }) =>
        hasMessagesOf(returned, entries) ? (this.#parties[player] ?? []) : [],
      ),
    ];
  }

  #holds({ deciders }: UndoRun, at: number): boolean {
    return deciders[at]?.hasUndo === true || this.#deciders[at]?.rule.alwaysHolds === true;
  }

  /**
   * Returns the deciders on the party's device, including itself. They complete together or not at
   * all.
   */
  #siblings({ rule }: Party): readonly number[] {
    return this.#deciders.flatMap((each, at) => (each.rule.device === rule.device ? at : []));
  }

  /** Returns the minimal causal pasts at which all the given deciders may complete. */
  #completions(
    { entries, releases }: Ledger,
    run: UndoRun,
    siblings: readonly number[],
  ): readonly Clock[] {
    let pasts: readonly Clock[] = [entries.map(() => 0)];
    for (const at of siblings) {
      const last = entries[at]?.at(-1);
      if (last?.kind === "completion") return [last.clock];
      if (last?.kind !== "confirmation") return [];
      const own = this.#holds(run, at) ? (releases[at] ?? []) : [last.clock];
      pasts = pasts.flatMap((past) => own.map((each) => joined(past, each)));
    }
    return pasts;
  }

  #nextEntries(ledger: Ledger, run: UndoRun, decider: number): readonly Entry[] {
    const { entries } = ledger;
    const own = entries[decider] ?? [];
    const history = run.deciders[decider];
    const party = this.#deciders[decider];
    if (!history || !party || hasAborted(own) || hasCompleted(own)) return [];
    const author = party.rule.device;
    const index = own.length;
    const known = own.at(-1)?.clock ?? entries.map(() => 0);
    const records = (kind: EntryKind, past: Clock): readonly Entry[] =>
      this.#pasts(entries, `${decider} ${index} ${kind}`, past).map((clock) =>
        this.#entries.after(own, party.player, { author, decider, kind, clock }),
      );
    const aborts = [...records("timeout", known), ...records("cancellation", known)];
    const { sent, returned } = history;
    if (own.at(-1)?.kind === "confirmation") {
      const siblings = this.#siblings(party);
      const isDecided = siblings.some((at) => hasCompleted(entries[at] ?? []));
      const pasts = this.#completions(ledger, run, siblings);
      return [
        ...(isDecided ? [] : aborts),
        ...pasts.flatMap((past) => records("completion", past)),
      ];
    }
    const message = sent[index];
    if (message !== undefined) {
      const { slot, clock } = message;
      if (!hasMessagesOf(clock.with(decider, index), entries)) return aborts;
      const entry = this.#entries.after(
        own,
        party.player,
        { author, decider, kind: "message", clock },
        slot,
      );
      return this.#isTooLate(entry, party, entries) ? aborts : [...aborts, entry];
    }
    if (returned === undefined || !hasMessagesOf(returned, entries)) return aborts;
    return [...aborts, ...records(this.#hasHolds ? "confirmation" : "completion", returned)];
  }

  /**
   * Checks whether a message is a commit point that a server would not send, because one of its
   * roles has aborted.
   */
  #isTooLate(message: Entry, party: Party, entries: Entries): boolean {
    return (
      party.rule.isCommit(message) &&
      this.#siblings(party).some((at) => hasAborted(entries[at] ?? []))
    );
  }

  #pasts(entries: Entries, record: string, past: Clock): readonly Clock[] {
    const sought = this.#sought.get(record);
    if (sought === undefined) return [past];
    const pasts = new Map([[past.join(), past]]);
    for (const { decider, index, clock } of entries.flat()) {
      if (!sought.has(`${decider} ${index}`)) continue;
      for (const more of [...pasts.values()].map((each) => joined(each, clock)))
        pasts.set(more.join(), more);
    }
    return [...pasts.values()];
  }

  #decision({ player, rule }: Party, ledger: Ledger): string {
    const decide = (all: ModelLedger): string => {
      const decision = rule.decisionAt(all) ?? "doubt";
      if (!rule.isPersonal) ledger.answers.set("decision", decision);
      return decision;
    };
    return ledger.answers.get("decision") ?? this.#ask(ledger, `decision ${player.name}`, decide);
  }

  #hold({ player, rule }: Party, ledger: Ledger): string {
    return this.#ask(ledger, `hold ${player.name}`, (all) => rule.holdAt(all));
  }

  #ask(
    { entries, answers }: Ledger,
    question: string,
    answer: (ledger: ModelLedger) => string,
  ): string {
    return getOrMake(answers, question, () => {
      const events = entries.flat();
      const find = (wanted: string) => events.find(({ hash }) => hash === wanted);
      return answer({
        events: [...events, ...this.#assumed],
        isBefore: (one, other) => this.#isBefore(find(one), find(other)),
      });
    });
  }

  #isBefore(first: Entry | undefined, second: Entry | undefined): boolean {
    if (first === undefined || second === undefined || first === second) return false;
    if (first.index < (second.clock[first.decider] ?? 0)) return true;
    const record = `${second.decider} ${second.index} ${second.kind}`;
    const sought = getOrMake(this.#sought, record, () => new Set<string>());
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

function least(some: readonly Clock[], more: readonly Clock[]): readonly Clock[] {
  const added = more.filter((clock) => !some.some((other) => isWithin(other, clock)));
  return [...some.filter((clock) => !added.some((other) => isWithin(other, clock))), ...added];
}

function earliest(one: Undone | undefined, other: Undone | undefined): Undone | undefined {
  return (other?.commits ?? Infinity) < (one?.commits ?? Infinity) ? other : one;
}

function does(device: string, text: string): TraceStep {
  return { device, kind: "does", label: "", from: [], text };
}
