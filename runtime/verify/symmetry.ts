/**
 * The model checker's symmetry reduction. The members of a family, a role played by several
 * devices, are interchangeable, so states that differ only in their names are merged. A global
 * state (`world`) lists each device's state id by position.
 */
import { getOrMake } from "../get-or-make.ts";
import type { Facts, ScriptSession, Turn } from "../interpreter/instruction.ts";
import type { Automaton, DeviceEnd, DeviceState } from "./automaton.ts";
import type { Place } from "./place.ts";
import type { ModelSetting } from "./model-setting.ts";

/** Maps each member's old name to its new name. */
type Names = ReadonlyMap<string, string>;

/** A global state of the model checker after the members of its families have been permuted. */
interface Renamed {
  readonly world: readonly number[];
  /**
   * For each position in the global state, the position that its device had before the permutation.
   */
  readonly from: readonly number[];
}

export class Symmetry {
  readonly #automaton: Automaton;
  readonly #families: readonly (readonly number[])[];
  readonly #names: readonly string[];
  readonly #memberPattern: RegExp;
  readonly #shapes = new Map<number, string>();
  readonly #mentions = new Map<number, readonly number[]>();
  /** The cached results of renaming family members in device states, by permutation. */
  readonly #renamed = new Map<string, { names: Names; ids: Map<number, number> }>();

  constructor(setting: ModelSetting, automaton: Automaton) {
    this.#automaton = automaton;
    this.#names = setting.players.map(({ name }) => name);
    this.#families = setting.families.map((names) =>
      names.map((name) => this.#names.indexOf(name)),
    );
    // Only the members of families have a number in their name, as in `voter 2`.
    const roles = setting.families.flatMap(([first = ""]) => first.replace(/ \d$/, ""));
    this.#memberPattern = new RegExp(`\\b(?:${roles.join("|")}) \\d\\b`, "g");
  }

  /**
   * Returns `world` with the members of each family sorted by their states, and renamed to match.
   * Global states that differ only in the members' names usually get the same result. Ties in the
   * sort can leave some unmerged.
   */
  canonical(world: readonly number[]): Renamed {
    const from = world.map((_, index) => index);
    for (const members of this.#families) {
      const sorted = members.toSorted(
        (a, b) =>
          this.#compare(world[a] ?? 0, world[b] ?? 0) ||
          this.#countMentions(world, a) - this.#countMentions(world, b),
      );
      members.forEach((member, at) => {
        from[member] = sorted[at] ?? member;
      });
    }
    if (from.every((source, index) => source === index)) return { world, from };
    const key = from.join();
    const { names, ids } = getOrMake(this.#renamed, key, () => ({
      names: new Map(from.map((source, at) => [this.#names[source] ?? "", this.#names[at] ?? ""])),
      ids: new Map<number, number>(),
    }));
    const rename = (id: number): number => getOrMake(ids, id, () => this.#rename(id, names));
    return { world: from.map((source) => rename(world[source] ?? 0)), from };
  }

  /**
   * Counts a member's mentions in the global state. This breaks ties between members in similar
   * states, such as a leader and a follower.
   */
  #countMentions(world: readonly number[], member: number): number {
    return world.reduce((sum, id) => sum + (this.#mentionsIn(id)[member] ?? 0), 0);
  }

  #mentionsIn(id: number): readonly number[] {
    return getOrMake(this.#mentions, id, () => {
      const found = this.#automaton.textOf(id).match(this.#memberPattern) ?? [];
      return this.#names.map((name) => found.filter((each) => each === name).length);
    });
  }

  #compare(a: number, b: number): number {
    if (a === b) return 0;
    const one = this.#shapeOf(a);
    const other = this.#shapeOf(b);
    if (one === other) return 0;
    return one < other ? -1 : 1;
  }

  /**
   * Returns a device state's text with the names of family members masked, so that symmetric states
   * compare equal.
   */
  #shapeOf(id: number): string {
    const known = this.#shapes.get(id);
    if (known !== undefined) return known;
    const shape = this.#automaton.textOf(id).replaceAll(this.#memberPattern, "?");
    this.#shapes.set(id, shape);
    return shape;
  }

  #rename(id: number, names: Names): number {
    if (this.#automaton.textOf(id).search(this.#memberPattern) < 0) return id;
    return this.#automaton.intern(this.#renameState(this.#automaton.stateOf(id), names));
  }

  #renameState(
    { place, ending, written, heard }: DeviceState,
    names: Names,
  ): Omit<DeviceState, "id"> {
    const texts = (all: readonly string[]) => all.map((each) => this.#renameText(each, names));
    return {
      ...(place === undefined ? {} : { place: this.#renamePlace(place, names) }),
      ...(ending === undefined ? {} : { ending: this.#renameEnding(ending, names) }),
      written: texts(written),
      heard: texts(heard).sort(),
    };
  }

  #renameEnding({ kind, results }: DeviceEnd, names: Names): DeviceEnd {
    if (results === undefined) return { kind };
    return { kind, results: results.map((each) => this.#renameValue(each, names)) };
  }

  #renamePlace(place: Place, names: Names): Place {
    const { facts, pending, selected, turns, latest } = place.state;
    const inner = place.inner.map((each) => this.#renamePlace(each, names));
    // The sessions of a call with `each` are named after their members.
    const session = this.#renameText(place.session, names);
    if (pending?.kind === "RunSubProtocol") inner.sort((a, b) => (a.session < b.session ? -1 : 1));
    const state = {
      ...place.state,
      session:
        session === place.session
          ? place.state.session
          : this.#renameSession(place.state.session, names),
      facts: this.#renameFacts(facts, names),
      turns: this.#renameTurns(turns, names),
      latest: latest && { ...latest, turns: this.#renameTurns(latest.turns, names) },
      pending: this.#renamePending(pending, names, selected?.receivers !== undefined),
      selected: selected && {
        ...(selected.receivers && {
          receivers: selected.receivers.map((each) => this.#renameText(each, names)),
        }),
        ...(selected.writer !== undefined && { writer: this.#renameText(selected.writer, names) }),
      },
    };
    return { ...place, session, state, inner };
  }

  #renameSession(session: ScriptSession, names: Names): ScriptSession {
    const roles = Object.entries(session.participants).map(([role, players]) => {
      const rename = (name: string): string => this.#renameText(name, names);
      return [
        role,
        typeof players === "string" ? rename(players) : players.map(rename).sort(),
      ] as const;
    });
    return { ...session, participants: Object.fromEntries(roles) };
  }

  #renameTurns(turns: readonly Turn[], names: Names): readonly Turn[] {
    return turns.map((turn) =>
      turn.last ? { ...turn, last: this.#renameFacts(turn.last, names) } : turn,
    );
  }

  #renameFacts(facts: Facts, names: Names): Facts {
    return Object.fromEntries(
      Object.entries(facts).map(([label, fact]) => [label, this.#renameValue(fact, names)]),
    );
  }

  /**
   * Renames the members in a pending instruction: in its input values, and as its sender or
   * receiver.
   * @param isSelected true if the step selected its receivers. Otherwise it writes to a whole
   * family in a fixed order, so `to` marks its progress and is not renamed
   */
  #renamePending(
    pending: Place["state"]["pending"],
    names: Names,
    isSelected: boolean,
  ): Place["state"]["pending"] {
    const to = isSelected && pending !== undefined && "to" in pending ? pending.to : undefined;
    const receiver = to === undefined ? {} : { to: this.#renameText(to, names) };
    switch (pending?.kind) {
      case "Compute":
        return {
          ...pending,
          ...receiver,
          facts: this.#renameFacts(pending.facts, names),
          turns: this.#renameTurns(pending.turns, names),
        };
      case "WriteToLedger":
        return { ...pending, ...receiver };
      case "AwaitEvent":
        return { ...pending, wanted: this.#renameSelection(pending.wanted, names) };
      case "AwaitBranch": {
        const alternatives = pending.alternatives.map((each) => ({
          ...each,
          wanted: this.#renameSelection(each.wanted, names),
        }));
        return { ...this.#renameSelection(pending, names), alternatives };
      }
      default:
        return pending;
    }
  }

  #renameSelection<Wait extends { readonly only?: string }>(wait: Wait, names: Names): Wait {
    return wait.only === undefined ? wait : { ...wait, only: this.#renameText(wait.only, names) };
  }

  /**
   * Renames the members in a text. A JSON text is parsed, so that the sets in it can be sorted
   * again.
   */
  #renameText(text: string, names: Names): string {
    if (text.startsWith("[")) return JSON.stringify(this.#renameValue(JSON.parse(text), names));
    return text.replaceAll(this.#memberPattern, (name) => names.get(name) ?? name);
  }

  #renameValue(value: unknown, names: Names): unknown {
    if (typeof value === "string") return this.#renameText(value, names);
    if (Array.isArray(value)) {
      const all = value.map((each: unknown) => this.#renameValue(each, names));
      return all.every(isContribution) ? all.toSorted(byAuthor) : all;
    }
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, each]: [string, unknown]) => [
        name,
        this.#renameValue(each, names),
      ]),
    );
  }
}

interface Authored {
  readonly author: string;
}

function isContribution(value: unknown): value is Authored {
  return (
    typeof value === "object" &&
    value !== null &&
    "author" in value &&
    typeof value.author === "string"
  );
}

function byAuthor(a: Authored, b: Authored): number {
  return a.author < b.author ? -1 : 1;
}
