/**
 * Exports the model as Promela, to cross-check it with SPIN (Holzmann, "The SPIN Model Checker",
 * 2003). It has one process, with one atomic step for each move of each device, so SPIN and the
 * built-in search count the same states.
 */
import { Automaton } from "./automaton.ts";
import type { DeviceState, Move } from "./automaton.ts";
import { hasTrait } from "./condition.ts";
import type { Condition, Trait } from "./condition.ts";
import { heldSlot } from "./move-runner.ts";
import type { ModelSetting } from "./model-setting.ts";

/** Extracts a value on which no two devices may differ: the result, or the holder of a lock. */
type AgreedValue = (state: DeviceState) => string | undefined;

/**
 * A device's position among the players, the id of its initial state, and all states that it can
 * reach.
 */
interface Device {
  readonly index: number;
  readonly first: number;
  readonly states: readonly DeviceState[];
}

/**
 * Returns the model's Promela source. A violated property fails an assertion: that two devices'
 * values are equal or, in a deadlock, `assert(stuck)`. That variable is always false, and only
 * names the failure in SPIN's output.
 *
 * For each device, `s` holds its state id, `over` whether it has ended, `has` its traits (which
 * events it has written), and `says` its result and the lock holders that it knows, as numbers.
 * `BUSY` means that an ordinary move is enabled, and `LATE` a last-resort timeout.
 * @param faults the maximum number of devices that crash
 */
export function promelaOf(setting: ModelSetting, faults: number): string {
  return new PromelaModel(setting, faults).text();
}

class PromelaModel {
  readonly #faults: number;
  readonly #automaton: Automaton;
  readonly #names: readonly string[];
  readonly #devices: readonly Device[];
  readonly #traits = new Map<string, Trait>();
  readonly #agreedValues: readonly AgreedValue[];
  readonly #values = new Map<string, number>();

  constructor(setting: ModelSetting, faults: number) {
    this.#faults = faults;
    this.#automaton = new Automaton(setting, { isFused: true, isLazy: true, canCrash: faults > 0 });
    this.#names = setting.players.map(({ name }) => name);
    this.#devices = setting.players.map((player, index) => {
      const first = this.#automaton.first(player);
      return { index, first, states: this.#reachable(first, player.name) };
    });
    const all = this.#devices.flatMap(({ states }) => states);
    for (const device of this.#devices) {
      for (const { when } of device.states.flatMap((state) => this.#movesOf(device, state))) {
        for (const { slots, without = [] } of when) {
          this.#traits.set(JSON.stringify([slots, without]), { slots, without });
        }
      }
    }
    const holderSlots = all.flatMap(({ written }) => written.filter((slot) => / by /.test(slot)));
    const locks = new Set(holderSlots.filter(isHeld).map((slot) => slot.replace(/by .*$/, "by ")));
    this.#agreedValues = [
      ({ ending: { results = [] } = {} }) =>
        results.length === 0 ? undefined : `result ${JSON.stringify(results)}`,
      ...[...locks].map(
        (lock): AgreedValue =>
          ({ written }) =>
            written.find((slot) => slot.startsWith(lock)),
      ),
    ];
  }

  text(): string {
    const count = this.#devices.length;
    const starts = this.#devices.flatMap((device) => {
      const state = this.#automaton.stateOf(device.first);
      return [`s[${device.index}] = ${device.first};`, ...this.#changes(device, undefined, state)];
    });
    const moves = this.#devices.flatMap((device) =>
      device.states.flatMap((state) =>
        this.#movesOf(device, state).map((move) => ({ device, state, move })),
      ),
    );
    const guards = (kind: Move["kind"]) =>
      moves
        .filter(({ move }) => move.kind === kind)
        .map(({ device, state, move }) => `(${this.#guard(device, state, move)})`);
    const isOver = this.#names.map((_, index) => `over[${index}]`).join(" && ");
    const options = moves.map(({ device, state, move }) => this.#loopOption(device, state, move));
    return [
      `/* ${this.#names.map((name, index) => `${index}: ${name}`).join(", ")} */`,
      `#define BUSY (${guards("step").join(" || ") || "false"})`,
      `#define LATE (${guards("late").join(" || ") || "false"})`,
      `int s[${count}]; bool over[${count}]; byte crashed;`,
      `bool has[${Math.max(1, this.#traits.size * count)}]; short says[${this.#agreedValues.length * count}];`,
      "bool stuck;",
      "",
      "active proctype world() {",
      `  d_step { ${starts.join(" ")} }`,
      "  do",
      ...options,
      `  :: d_step { !(${isOver}) && !BUSY && !LATE -> assert(stuck) }`,
      `  :: ${isOver} -> break`,
      "  od",
      "}",
      "",
    ].join("\n");
  }

  #loopOption(device: Device, state: DeviceState, move: Move): string {
    const { index } = device;
    const next = this.#automaton.stateOf(move.to);
    const late = move.kind === "late" ? " && !BUSY" : "";
    const budget = move.kind === "crash" ? ` && crashed < ${this.#faults}` : "";
    const crash = move.kind === "crash" ? ["crashed++;"] : [];
    const changes = [`s[${index}] = ${move.to};`, ...crash, ...this.#changes(device, state, next)];
    return `  :: d_step { ${this.#guard(device, state, move)}${budget}${late} -> ${changes.join(" ")} }`;
  }

  #guard({ index }: Device, { id }: DeviceState, { when }: Move): string {
    return [`s[${index}] == ${id}`, ...when.flatMap((each) => this.#condition(each))].join(" && ");
  }

  #condition({ slots, without = [], among, least, most }: Condition): readonly string[] {
    const trait = [...this.#traits.keys()].indexOf(JSON.stringify([slots, without]));
    const have = among.map(
      (name) => `has[${trait * this.#names.length + this.#names.indexOf(name)}]`,
    );
    const sum = have.length === 0 ? "0" : have.join(" + ");
    return [
      ...(least === 0 ? [] : [`(${sum}) >= ${least}`]),
      ...(most === undefined ? [] : [`(${sum}) <= ${most}`]),
    ];
  }

  /**
   * Returns the assignments that update a device's externally visible state. SPIN's state must
   * contain nothing else, or the state counts would differ.
   */
  #changes(
    { index }: Device,
    before: DeviceState | undefined,
    after: DeviceState,
  ): readonly string[] {
    const count = this.#names.length;
    const traits = [...this.#traits.values()].flatMap((trait, at) => {
      const had = before !== undefined && hasTrait(before, trait);
      const has = hasTrait(after, trait);
      return had === has ? [] : [`has[${at * count + index}] = ${has};`];
    });
    const agreementUpdates = this.#agreedValues.flatMap((agreedValue, at) => {
      const was = this.#numberFor(before && agreedValue(before));
      const is = this.#numberFor(agreedValue(after));
      if (was === is) return [];
      const others = this.#names.flatMap((_, other) => {
        const theirs = `says[${at * count + other}]`;
        return other === index || is === 0 ? [] : [`assert(${theirs} == 0 || ${theirs} == ${is});`];
      });
      return [`says[${at * count + index}] = ${is};`, ...others];
    });
    return [
      ...traits,
      ...agreementUpdates,
      ...(after.ending === undefined ? [] : [`over[${index}] = true;`]),
    ];
  }

  /** Returns the number that stands for a value in Promela, or 0 for no value. */
  #numberFor(value: string | undefined): number {
    if (value === undefined) return 0;
    const number = this.#values.get(value) ?? this.#values.size + 1;
    this.#values.set(value, number);
    return number;
  }

  #movesOf({ index }: Device, { id }: DeviceState): readonly Move[] {
    return this.#automaton.movesOf(id, this.#names[index] ?? "");
  }

  /** Returns every state that a device can reach, with all conditions assumed true. */
  #reachable(first: number, name: string): readonly DeviceState[] {
    const ids = new Set([first]);
    // Iterating a Set also visits the items that are added meanwhile.
    for (const id of ids) for (const { to } of this.#automaton.movesOf(id, name)) ids.add(to);
    return [...ids].map((id) => this.#automaton.stateOf(id));
  }
}

function isHeld(slot: string): boolean {
  return slot.startsWith(heldSlot(""));
}
