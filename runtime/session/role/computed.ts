/**
 * Tracks which of a role's values its device computed instead of reading them from the ledger:
 * results of steps that every role evaluates for itself (`by: "everyone"`), results of calls, and
 * payloads and params that a schema transformed. Another device may compute different values, for
 * example in another time zone. To detect that, a role records hashes of them, its *commitments*,
 * before an event that depends on them. `../send/computed-record.ts` writes them, and
 * `../receive/basis.ts` compares them, so that an honest author is not blamed for the difference.
 */
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { TEXT_DIGITS } from "../../event/computed.ts";
import { sentParams } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { ComputedDate } from "../../interpreter/dates.ts";
import type { Facts, Knowledge } from "../../interpreter/instruction.ts";
import { hasPrivateResults, scriptFacts } from "../../interpreter/script-facts.ts";
import type { Describer, Description } from "../../value/exact.ts";
import { isCopyOf } from "../../value/plain.ts";
import { fromWire } from "../../value/wire.ts";

/**
 * A value with its name in a commitment record: its label, `last.` and its label, `params` or
 * `payload`.
 */
export interface NamedValue {
  readonly name: string;
  readonly label: string;
  readonly value: unknown;
}

export type Comparison = "same" | "differs" | "unknown";

export class ComputedValues {
  /**
   * Turns values into text for hashing, and remembers the first description of each class instance.
   * It is shared with the role's callers, whose values pass through this session.
   */
  readonly describer: Describer;
  /** The labels of the computed values, and `params` if a schema transformed those. */
  readonly labels = new Set<string>();
  /**
   * The labels of the role's own steps whose actions read a computed value, or may have. If
   * `accept` rejects a message after reading such a step's value, all computed values are compared
   * with the sender's.
   */
  readonly derived = new Set<string>();
  /**
   * The role's own steps whose schemas changed a payload before it was sent. A receiver's schema
   * may change it again.
   */
  readonly normalized = new Set<string>();
  /**
   * The steps whose payloads this device's schema transformed, and whose author recorded no hash to
   * compare the result with.
   */
  readonly uncompared = new Set<string>();
  /**
   * The values in the context of the action that last computed each of this role's payloads, by
   * label. The commitments before that message are made from them.
   */
  readonly writing = new Map<string, Knowledge>();
  /** The dates that the role has computed, by the step name of their commitment records. */
  readonly dates = new Map<string, ComputedDate>();
  /** True if the role has committed to its params since it started. */
  hasSentParams = false;
  readonly #session: Session;
  readonly #nodes: readonly ScriptNode[];

  constructor(script: Script, session: Session, describer: Describer) {
    this.describer = describer;
    this.#session = session;
    this.#nodes = scriptFacts(script).nodes;
    for (const node of this.#nodes) {
      // Only a step that every role evaluates lists the values that it is `given`.
      const isShared = node.instruction === "Compute" && node.given !== undefined;
      // A call's private result is never hashed: no other role has it to compare.
      const isSharedResult =
        node.instruction === "RunSubProtocol" && !hasPrivateResults(node.script);
      if (isShared || isSharedResult) this.labels.add(node.label);
    }
    // The params count as computed only if the schema has changed them from those that the opener
    // sent.
    if (isCopyOf(session.params, sentParams(session))) return;
    this.labels.add("params");
    // Fix the description of any class instance now, before a user's function can mutate it.
    describer.describe(session.params);
  }

  /**
   * Marks a payload as computed by this device if its schema transformed it, and returns true in
   * that case. Call it before a user's function can mutate the payload.
   * @param value the payload after parsing
   * @param wire the payload as the event holds it
   */
  noteParsed(label: string, value: unknown, wire: unknown): boolean {
    if (isCopyOf(value, fromWire(wire))) return false;
    this.describer.describe(value);
    this.labels.add(label);
    for (const node of this.#nodes) {
      // A `check` of the step, or a pin (a rebroadcast of its contributions), holds the same
      // payload under its own label.
      const source = "of" in node ? node.of : "pins" in node ? node.pins : undefined;
      if (source === label) this.labels.add(node.label ?? "");
    }
    return true;
  }

  /**
   * Notes the state of class instances before a step that every role evaluates, so that the role's
   * private changes to them are not attributed to that step.
   */
  beforeSharedStep(known: Knowledge): void {
    if (!this.describer.hasInstances) return;
    for (const { value } of this.valuesIn(known)) this.describer.describe(value, "before");
  }

  /** Returns all values in the context of a step. */
  valuesIn({ facts, turns }: Knowledge): readonly NamedValue[] {
    const named = (prefix: string, values: Facts): readonly NamedValue[] =>
      Object.entries(values).map(([label, value]) => ({ name: prefix + label, label, value }));
    const last = Object.fromEntries(turns.flatMap((turn) => Object.entries(turn.last ?? {})));
    return [...named("", { ...facts, params: this.#session.params }), ...named("last.", last)];
  }

  /**
   * Hashes a value's description. The hash of its `detail`, the state behind `toJSON` methods, is
   * appended separately, because a device's own settings or caches can make that part differ.
   */
  hashOf({ text, detail }: Pick<Description, "text" | "detail">): string {
    const hex = (part: string): string =>
      toHex(labelled("aura/session/computed/v1", this.#session.id, part)).slice(0, TEXT_DIGITS);
    return hex(text) + (detail === "" ? "" : hex(detail));
  }

  /**
   * Compares a value of this device with a peer's commitment. The result is `unknown` if there is
   * no commitment, if only the descriptions' `detail` differs, or if the description does not cover
   * the whole value.
   * @param hash the peer's hash of the same value, if it committed to one
   */
  compare(own: Omit<Description, "isPlain">, hash: unknown): Comparison {
    if (typeof hash !== "string") return "unknown";
    const expected = this.hashOf(own);
    if (!hash.startsWith(expected.slice(0, TEXT_DIGITS))) return "differs";
    return hash === expected && own.isComplete ? "same" : "unknown";
  }
}

/** Returns the nodes of a script that have this label. */
export function nodesOf(script: Script | undefined, label: string): readonly ScriptNode[] {
  return script === undefined
    ? []
    : scriptFacts(script).nodes.filter((node) => node.label === label);
}
