/** Notes what a contract's actions return and read, and checks a history against that and the global type. */
import { allSteps, isEventStep, receiversOf } from "../../../dsl/model/global.ts";
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { Actions } from "../contracts/actions.ts";
import type { Act, Facts, Global, Step } from "../steps.ts";
import type { Program } from "./programs.ts";

interface Sent {
  readonly key: string;
  readonly turn: unknown;
  /** Each as `"ROLE DEVICE"`. */
  readonly audience: readonly string[];
}

function stepAt(global: Global, [label, ...rest]: readonly string[]): Step | undefined {
  const step = allSteps(global.steps).find((each) => each.label === label);
  return step?.verb === "call" ? stepAt(step.choreography as Global, rest) : step;
}

function keyOf({ role, step, author, to, value }: Omit<HistoryEntry, "turn" | "at" | "status">) {
  return `${role} ${author} ${step} to ${to ?? "all"}: ${JSON.stringify(value)}`;
}

export class Observer {
  readonly actions: object;
  readonly #global: Global;
  readonly #sent: Sent[] = [];
  /** By `"ROLE DEVICE"`, the texts of the messages that its actions were given. */
  readonly #read = new Map<string, Set<string>>();

  constructor({ global, style }: Program) {
    this.#global = global;
    this.actions = this.#watched(new Actions(global, style).functions(), []) as object;
  }

  /** How many messages were not for this role on this device. */
  withheldFrom(viewer: string): number {
    return this.#sent.filter(({ audience }) => !audience.includes(viewer)).length;
  }

  /** @param viewer as `"ROLE DEVICE"` */
  faultsIn(
    history: readonly HistoryEntry[],
    viewer: string,
    hasFailed: boolean,
  ): readonly string[] {
    const own = this.#sent.filter(({ audience }) => audience.includes(viewer));
    // A pin has no action, and is a broadcast.
    const entries = history.filter(({ value }) => !Array.isArray(value));
    const shown = new Set(entries.map(keyOf));
    const isSent = (entry: HistoryEntry): boolean =>
      own.some(({ key, turn = entry.turn }) => key === keyOf(entry) && turn === entry.turn);
    const text = JSON.stringify(history);
    const faults = [
      ...entries
        .filter((each) => !isSent(each))
        .map((each) => `is shown ${keyOf(each)} in turn ${each.turn}`),
      ...[...(this.#read.get(viewer) ?? [])].flatMap((each) =>
        text.includes(each) ? [] : `has read ${each}, which is missing`,
      ),
    ];
    if (hasFailed) return faults;
    // Without an abort, every message outside a race counts. One inside counts or is discarded.
    const isRaced = this.#global.session.includes("first");
    const missing = isRaced ? [] : own.filter(({ key }) => !shown.has(key));
    const unsettled = entries.filter(
      ({ status, role }) =>
        status !== "counted" &&
        !(isRaced && status === "discarded") &&
        !(status === "sent" && viewer.startsWith(`${role} `)),
    );
    return [
      ...faults,
      ...missing.map(({ key }) => `lacks ${key}`),
      ...unsettled.map((each) => `has ${keyOf(each)} as ${each.status}`),
    ];
  }

  #watched(tree: unknown, path: readonly string[]): unknown {
    if (typeof tree === "function")
      return (known: Facts) => this.#note(path, known, (tree as Act)(known));
    return Object.fromEntries(
      Object.entries(tree as object).map(([name, part]) => [
        name,
        this.#watched(part, [...path, name]),
      ]),
    );
  }

  #note([role = "", ...labels]: readonly string[], known: Facts, value: unknown): unknown {
    const { self, participants, turn, to } = known as Facts & {
      self: string;
      participants: Participants;
      to?: string;
    };
    const read = this.#read.get(`${role} ${self}`) ?? new Set();
    this.#read.set(`${role} ${self}`, read);
    const facts = Object.entries(known).filter(([name]) => /^[AP]\d+$/.test(name));
    for (const [text] of JSON.stringify(facts).matchAll(/"text":"[^"]*"/g)) read.add(text);
    const step = stepAt(this.#global, labels);
    if (step === undefined || !isEventStep(step)) return value;
    const receivers = receiversOf(step, Object.keys(participants)).flatMap((receiver) =>
      membersOf(participants, receiver)
        .filter((device) => device === (to ?? device))
        .map((device) => `${receiver} ${device}`),
    );
    const key = keyOf({
      role,
      step: labels.join("."),
      author: self,
      ...(to !== undefined && { to }),
      value,
    });
    this.#sent.push({ key, turn, audience: [`${role} ${self}`, ...receivers] });
    return value;
  }
}
