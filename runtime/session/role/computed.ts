/**
 * Tracks which of a role's values its device computed instead of reading them from the ledger:
 * steps at everyone, results of calls, and payloads and params that a schema transformed. Another
 * device may compute different values, for example in another time zone. To detect that, a role
 * records hashes of them, its *commitments*, before an event that depends on them.
 */
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { TEXT_DIGITS } from "../../event/computed.ts";
import { sentParams } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Facts, Knowledge } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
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
   * Turns values into text for hashing. It is shared with the role's callers, whose values pass
   * through this session.
   */
  readonly describer: Describer;
  /** The labels of the computed values, and `params` if a schema transformed those. */
  readonly labels = new Set<string>();
  /** The role's own steps whose actions read a computed value. */
  readonly derived = new Set<string>();
  /**
   * The role's own steps whose schemas changed a payload before it was sent. A receiver's schema
   * may change it again.
   */
  readonly normalized = new Set<string>();
  /** The steps whose payloads this device's schema transformed, without a commitment from their author. */
  readonly uncompared = new Set<string>();
  /** The values that the role had when it last computed each of its payloads, by label. */
  readonly writing = new Map<string, Knowledge>();
  /** True if the role has committed to its params since it started. */
  hasSentParams = false;
  readonly #session: Session;
  readonly #nodes: readonly ScriptNode[];

  constructor(script: Script, session: Session, describer: Describer) {
    this.describer = describer;
    this.#session = session;
    this.#nodes = scriptFacts(script).nodes;
    for (const node of this.#nodes) {
      const isShared = node.instruction === "Compute" && node.given !== undefined;
      if (isShared || node.instruction === "RunSubProtocol") this.labels.add(node.label);
    }
    if (isCopyOf(session.params, sentParams(session))) return;
    this.labels.add("params");
    describer.describe(session.params);
  }

  /**
   * Records a parsed payload, before a user's function gets it. Returns true if its schema
   * transformed it.
   */
  noteParsed(label: string, value: unknown, wire: unknown): boolean {
    if (isCopyOf(value, fromWire(wire))) return false;
    this.describer.describe(value);
    this.labels.add(label);
    for (const node of this.#nodes) {
      const source = "of" in node ? node.of : "pins" in node ? node.pins : undefined;
      if (source === label) this.labels.add(node.label ?? "");
    }
    return true;
  }

  /**
   * Notes the state of class instances before a step at everyone, so that the role's own changes
   * are not attributed to that step.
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
   * Hashes a value's description. The hash of its `detail` is appended separately, so that
   * `compare` can tell which part differs.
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
