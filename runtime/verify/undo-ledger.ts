/**
 * The model ledger for the check of `undo`. It holds the messages and end records of the deciders:
 * the roles whose records decide whether steps are kept or undone. An end record says that a role
 * has completed or aborted. `undo-search.ts` builds every possible ledger from these entries, which
 * have only the fields of an event that the runtime's undo rules read, and a vector clock in place
 * of an event's parents.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { labelOf } from "../event/addressed.ts";
import { abortedStep, completedStep, confirmedStep } from "../event/record.ts";
import { getOrMake } from "../get-or-make.ts";
import { abortRecord } from "../session/role/abort-record.ts";
import type { Clock } from "./history.ts";
import type { TraceStep } from "./trace.ts";
import type { ModelEvent } from "./undo-rule.ts";
import type { Player } from "./model-setting.ts";

/**
 * A `confirmation` says that a role has finished its steps, and a `completion` that it has ended
 * successfully. A `timeout` and a `cancellation` are aborts.
 */
export type EntryKind = "message" | "confirmation" | "completion" | "timeout" | "cancellation";

export interface Entry extends ModelEvent {
  readonly kind: EntryKind;
  /**
   * The name of the player that wrote the entry. `author` is the device, which all roles of a
   * server share.
   */
  readonly name: string;
  /**
   * The author's position among the deciders, the roles whose records decide whether steps are
   * undone. `index` is the entry's position among that author's entries.
   */
  readonly decider: number;
  readonly index: number;
  /** The entry's vector clock, which includes the entry itself. */
  readonly clock: Clock;
}

/**
 * The model ledger's entries, in order, for each decider: a role whose records decide whether steps
 * are kept or undone.
 */
export type Entries = readonly (readonly Entry[])[];

const payloads: Partial<Record<EntryKind, ModelEvent["payload"]>> = {
  timeout: abortPayload("Timeout"),
  cancellation: abortPayload("Aborted"),
};

function abortPayload(code: "Timeout" | "Aborted"): ModelEvent["payload"] {
  const reason = code === "Timeout" ? code : "Cancelled";
  const error = new ProtocolError({ code, reason, what: "the role aborts", todo: "Start again" });
  return { reason: abortRecord(error, []).reason, blamed: [] };
}

/**
 * Interns ledger entries. An entry's `hash` is a number that identifies it together with its
 * author's earlier entries.
 */
export class EntryTable {
  readonly #entries = new Map<string, Entry>();

  /**
   * Returns the model ledger's entry that follows the `earlier` ones of a decider, a role whose
   * records decide whether steps are undone.
   * @param slot for a message, its step's name, followed by `#` and the iteration if that is not 0
   */
  after(
    earlier: readonly Entry[],
    { name, script: { role } }: Player,
    { author, decider, kind, clock: past }: Pick<Entry, "author" | "decider" | "kind" | "clock">,
    slot = "",
  ): Entry {
    const index = earlier.length;
    const clock = past.with(decider, index + 1);
    const key = `${earlier.at(-1)?.hash} ${decider} ${kind} ${clock.join()} ${slot}`;
    return getOrMake(this.#entries, key, () => {
      const step = {
        message: slot.replace(/#\d+$/, ""),
        confirmation: confirmedStep(role),
        completion: completedStep(role),
        timeout: abortedStep(role),
        cancellation: abortedStep(role),
      }[kind];
      const hash = String(this.#entries.size);
      const payload = payloads[kind] ?? null;
      const iteration = Number(/#(\d+)$/.exec(slot)?.[1] ?? 0);
      return {
        author,
        name,
        step,
        iteration,
        nonce: index,
        hash,
        payload,
        kind,
        decider,
        index,
        clock,
      };
    });
  }
}

export function hasAborted(entries: readonly Entry[]): boolean {
  const kind = entries.at(-1)?.kind;
  return kind === "timeout" || kind === "cancellation";
}

export function hasCompleted(entries: readonly Entry[]): boolean {
  return entries.at(-1)?.kind === "completion";
}

/** Describes an entry as a step of a counterexample. */
export function traceStepOf({ name, kind, step, clock }: Entry, all: Entries): TraceStep {
  const known = { device: name, label: "", from: [] };
  const seen = seenText(name, clock, all);
  switch (kind) {
    case "message":
      return {
        ...known,
        kind: "writes",
        label: labelOf(step),
        text: `writes ${step.replace(".", " to ")}`,
      };
    case "confirmation":
      return { ...known, kind: "does", text: "finishes its steps" };
    case "completion":
      return { ...known, kind: "returns", text: `completes${seen}` };
    case "timeout":
      return { ...known, kind: "aborts", text: `times out${seen}` };
    case "cancellation":
      return { ...known, kind: "aborts", text: `is cancelled${seen}` };
  }
}

/** Describes a causal past for a trace, by the latest entry of each other device. */
export function seenText(device: string, clock: Clock, all: Entries): string {
  const latest = all
    .flatMap((entries, decider) => entries[(clock[decider] ?? 0) - 1] ?? [])
    .filter(({ name }) => name !== device)
    .map(
      ({ name, kind, step }) =>
        `${name}'s ${kind === "message" ? step.replace(".", " to ") : kind}`,
    );
  return `, having seen ${latest.join(", ") || "nothing"}`;
}
