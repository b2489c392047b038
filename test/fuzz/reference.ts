/** What a choreography means: its steps are taken one after another, as they stand there. */
import {
  allSteps,
  collectorsOf,
  isEventStep,
  receiversOf,
  rolesAt,
} from "../../dsl/model/global.ts";
import type { Call, EventStep, GlobalStep } from "../../dsl/model/global.ts";
import { project } from "../dsl/project.ts";
import type { Recursion } from "../../dsl/projection/script.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import { addressedStep } from "../../runtime/event/addressed.ts";
import { membersOf } from "../../runtime/event/session.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Act, Facts, Global, List } from "./steps.ts";

/** Steps go on, or go back to a recursion of this name; or the session is given up. */
type Exit = string | undefined;

type Calling = Extract<GlobalStep<unknown>, { readonly callee: unknown }>;

/** An event as it is compared: who wrote what in which step, and in which turn. */
export function wordsOf(author: string, step: string, turn: number, payload: unknown): string {
  return `${author} wrote ${step} ${turn}: ${JSON.stringify(payload)}`;
}

/** What a pin says, which only a ledger can know. */
export const pinning = "a pin";

interface Under {
  readonly label: string;
  readonly turn: number;
  /** What the next turn reads. */
  readonly kept: readonly string[];
  /** What each device knew of the recursion in the turn before. */
  readonly before: Readonly<Record<string, Facts>>;
}

export class Reference {
  readonly events: string[] = [];
  readonly exit: Exit;
  readonly #global: Global;
  readonly #participants: Participants;
  /** By device. */
  readonly #inputs: Facts;
  readonly #turns = new Map<string, number>();
  /** By device and label. */
  #known: Readonly<Record<string, Facts>> = {};
  /** The recursions in which each role takes part. */
  readonly #told = new Map<string, readonly Recursion<unknown>[]>();
  /** The turns of the recursions under way, the outermost first. */
  #under: readonly Under[] = [];

  readonly #winners: string[];

  /** @param winners of each run of its race, which depend on the schedule */
  constructor(
    global: Global,
    participants: Participants,
    inputs: Facts = {},
    winners: readonly string[] = [],
  ) {
    this.#winners = [...winners];
    [this.#global, this.#participants, this.#inputs] = [global, participants, inputs];
    this.exit = this.#walk(global.steps);
  }

  known(device: string): Facts {
    return this.#known[device] ?? {};
  }

  /** What an action of this device is given; only a role that is told of each turn can count them. */
  #given(device: string, step: string, facts = this.known(device)): Facts {
    const known = { ...facts, device: this.#inputs[device] };
    const role = Object.keys(this.#global.roles).find((each) =>
      this.#devices(each).includes(device),
    );
    const told = this.#recursions(role ?? "");
    const isTold = (label?: string) =>
      told.some((each) => each.label === label && each.atMost !== undefined);
    const innermost = told.findLast(({ steps }) => steps.includes(step));
    const turn = this.#under.at(-1)?.turn;
    if (turn === undefined || !isTold(innermost?.label)) return known;
    // Of two recursions that keep one step, the inner one's counts.
    const last = new Map<string, unknown>();
    for (const { label, kept, before } of this.#under) {
      if (isTold(label)) for (const name of kept) last.set(name, before[device]?.[name]);
    }
    const there = [...last].filter(([, value]) => value !== undefined);
    return { ...known, turn, last: Object.fromEntries(there) };
  }

  #recursions(role: string): readonly Recursion<unknown>[] {
    const known = this.#told.get(role) ?? recursionsOf(this.#global, project(this.#global, role));
    this.#told.set(role, known);
    return known;
  }

  #walk(steps: List): Exit {
    for (const step of steps) {
      const exit = isEventStep(step) ? this.#tell(step) : this.#take(step);
      if (exit !== undefined) return exit;
    }
    return undefined;
  }

  #take(step: Exclude<GlobalStep<unknown>, EventStep<unknown>>): Exit {
    switch (step.verb) {
      case "local":
        for (const device of this.#devices(step.at)) {
          this.#learn(device, step.label, (step.action as Act)(this.#given(device, step.label)));
        }
        return undefined;
      case "wait":
      case "check":
        return undefined;
      case "choice": {
        const [device = ""] = this.#selected(step.by, step.only, step.label);
        const chosen = (step.decide as Act)(this.#given(device, step.label));
        return this.#walk(step.branches.find(({ label }) => label === chosen)?.steps ?? []);
      }
      case "rec": {
        const around = this.#under;
        let before: Under["before"] = {};
        for (let turn = 0; turn <= Number(step.atMost); turn += 1) {
          this.#under = [...around, { label: step.label, turn, kept: step.last ?? [], before }];
          const exit = this.#walk(step.steps);
          this.#under = around;
          if (exit !== step.label) return exit;
          before = this.#forget(allSteps(step.steps).map(({ label }) => label));
        }
        return "bound";
      }
      case "again":
        return step.label;
      case "parallel": {
        if (step.first !== undefined) {
          const winner = this.#winners.shift();
          return this.#walk(
            step.blocks.find(({ label }) => label === (winner ?? label))?.steps ?? [],
          );
        }
        const before = this.#known;
        const blocks = step.blocks.map(({ steps }) => {
          this.#known = before;
          return { exit: this.#walk(steps), known: this.#known };
        });
        this.#known = before;
        for (const [device, facts] of blocks.flatMap(({ known }) => Object.entries(known))) {
          for (const [label, value] of Object.entries(facts)) {
            if (before[device]?.[label] !== value) this.#learn(device, label, value);
          }
        }
        return blocks
          .flatMap(({ exit }) => exit ?? [])
          .toSorted()
          .at(-1);
      }
      case "call":
      case "acquire":
      case "release":
        return "each" in step ? this.#callEach(step) : this.#call(step);
      case "abort":
        return "abort";
    }
  }

  #call(step: Calling): Exit {
    const called = this.#called(step);
    for (const device of Object.values(step.roles).flatMap((role) => this.#devices(role))) {
      this.#learn(device, step.label, called.known(device)[step.callee.result ?? ""]);
    }
    return called.exit;
  }

  #callEach(step: Call<unknown>): Exit {
    const calls = this.#devices("f").map((member) => [member, this.#called(step, member)] as const);
    for (const device of collectorsOf(step).flatMap((role) => this.#devices(role))) {
      const results = calls.map(([member, called]) => ({
        member,
        result: called.known(device)[step.callee.result ?? ""],
      }));
      this.#learn(device, step.label, results);
    }
    return calls.find(([, called]) => called.exit !== undefined)?.[1].exit;
  }

  /** @param member plays `f` alone */
  #called(step: Calling, member?: string): Reference {
    const given = Object.entries(step.verb === "call" ? (step.inputs ?? {}) : {}).flatMap(
      ([role, act]) =>
        this.#devices(role).map(
          (id) => [id, (act as Act)({ ...this.#given(id, step.label), member })] as const,
        ),
    );
    const participants = { ...this.#participants, ...(member !== undefined && { f: member }) };
    const inputs = { ...this.#inputs, ...Object.fromEntries(given) };
    const called = new Reference(step.choreography as Global, participants, inputs);
    this.events.push(...called.events);
    return called;
  }

  /** Each author writes, to each member of a family its own; then the receivers know. */
  #tell(step: EventStep<unknown>): Exit {
    const { label, verb, by } = step;
    const isEach =
      verb === "distribute" || (verb === "send" && this.#global.roles[step.to] === "many");
    const authors = this.#selected(by, "only" in step ? step.only : undefined, label);
    const toOnly = "toOnly" in step ? step.toOnly : undefined;
    const isToOthers = verb === "send" && step.to === by && toOnly === undefined;
    const receivers = receiversOf(step, Object.keys(this.#global.roles))
      .flatMap((role) => this.#selected(role, toOnly, label))
      .filter((device) => !isToOthers || !authors.includes(device));
    // Every member counts the turns of a step, whoever is selected in each.
    const isSelective = "only" in step || toOnly !== undefined;
    const turn = isSelective ? this.#turnOf(by, label) : undefined;
    const before = this.#known;
    if (verb === "broadcast" && step.pins !== undefined) {
      const [author = ""] = this.#devices(by);
      const pinned = this.known(author)[step.pins];
      this.events.push(wordsOf(author, label, this.#turnOf(author, label), pinning));
      for (const device of [author, ...receivers]) this.#learn(device, label, pinned);
      return undefined;
    }
    const say = (author: string, to?: string) => {
      const payload = (step.payload as Act)({
        ...this.#given(author, label, before[author] ?? {}),
        ...(to === undefined ? {} : { to }),
      });
      const path = to === undefined ? label : addressedStep(label, to);
      this.events.push(wordsOf(author, path, turn ?? this.#turnOf(author, path), payload));
      return payload;
    };
    // Of a family, only one knows what it has sent: so it is nothing that the family knows.
    const isForgotten = isEach || (verb === "send" && step.only !== undefined);
    const all = authors.map((author) => ({ author, payload: isEach ? undefined : say(author) }));
    for (const device of new Set([...receivers, ...(isForgotten ? [] : authors)])) {
      const own = isEach
        ? authors.map((author) => ({ author, payload: say(author, device) }))
        : all;
      const isMany = verb === "collect" || verb === "distribute";
      this.#learn(device, label, isMany ? own : own[0]?.payload);
      if (toOnly !== undefined && !("only" in step))
        for (const author of authors) this.#learn(author, label, own[0]?.payload);
    }
    return undefined;
  }

  /** In which turn the author comes to the step now. */
  #turnOf(author: string, step: string): number {
    const turn = this.#turns.get(`${author} ${step}`) ?? 0;
    this.#turns.set(`${author} ${step}`, turn + 1);
    return turn;
  }

  /** All of the role; or the member that `only` selects. */
  #selected(role: string, only: unknown, label: string): readonly string[] {
    const devices = this.#devices(role);
    if (only === undefined) return devices;
    const [any = ""] = devices;
    const named = (only as Act)(this.#given(any, label));
    return devices.filter((device) => device === named);
  }

  #learn(device: string, label: string, value: unknown): void {
    this.#known = { ...this.#known, [device]: { ...this.known(device), [label]: value } };
  }

  /** What a turn made known ends with it; the next one reads it. */
  #forget(labels: readonly string[]): Under["before"] {
    const known = Object.entries(this.#known);
    const only = (isInside: boolean) =>
      Object.fromEntries(
        known.map(([device, facts]) => {
          const kept = Object.entries(facts).filter(([name]) => labels.includes(name) === isInside);
          return [device, Object.fromEntries(kept)] as const;
        }),
      );
    this.#known = only(false);
    return only(true);
  }

  #devices(at: string): readonly string[] {
    const roles = rolesAt(at, Object.keys(this.#global.roles));
    return roles.flatMap((role) => membersOf(this.#participants, role));
  }
}
