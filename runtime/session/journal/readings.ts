/**
 * Journals *readings*: the output of a schema for each payload and for the params. A refinement
 * that reads a clock or a database then cannot reject them on replay. A schema that only checks a
 * shape needs no entry.
 *
 * A host validates a person's answer to a prompt when it arrives. The role *adopts* that reading,
 * and shares it with the host's other roles.
 */
import { labelled, toHex } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { canonicalText } from "../../value/canonical.ts";
import { parse, parseAccepted } from "../../value/parse.ts";
import type { Parsed, Parser } from "../../value/parse.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { mayVary } from "../../value/varying.ts";
import { replayOf } from "./replay.ts";
import type { RoleSecret } from "./secret.ts";

/**
 * The two special journal entries. `UNCHANGED` means that the output equals the input. `OPAQUE`
 * means that it is not plain data, so a replay parses the value again, without refinements if they
 * reject it. Any other entry is a snapshot: the output serialised as text.
 */
const UNCHANGED = "";
const OPAQUE = "#";
/**
 * The key prefix of a reading (a schema's journalled output) that holds for all roles of the host.
 */
const ADOPTED = "adopted ";

/** The position of a payload in a session: its author, step and iteration. */
type Slot = Pick<SignedEvent, "author" | "step" | "iteration">;

export class Readings {
  readonly #secret: RoleSecret;
  readonly #session: string;
  /**
   * The schema outputs for the prompt answers that the host has accepted, by key. All its roles
   * share them.
   */
  readonly #accepted: Map<string, string>;
  /** The keys that this run has journalled. */
  readonly #recorded = new Set<string>();

  /**
   * Creates the journal of schema outputs (readings) for one role in one session.
   * @param accepted the readings of answers that the host has accepted, as in `SharedRun`
   */
  constructor(secret: RoleSecret, session: string, accepted = new Map<string, string>()) {
    this.#secret = secret;
    this.#session = session;
    this.#accepted = accepted;
  }

  /**
   * Returns a parser for the payload of one author, step and iteration (`slot`), which journals its
   * output for replay. The entry is durable after the journal's next flush.
   */
  at(slot: Slot): Parser {
    return (schema, value) =>
      mayVary(schema) ? this.#read(this.#keyOf(slot, value), schema, value) : parse(schema, value);
  }

  /**
   * Adopts the schema's output (`reading`) with which the host accepted a prompt's answer, so that
   * none of the host's roles validates that value again.
   */
  adopt(slot: Slot, value: unknown, reading: string): void {
    const key = this.#keyOf(slot, value);
    this.#accepted.set(key, reading);
    this.#secret.journal.record(ADOPTED + key, reading);
  }

  #keyOf({ author, step, iteration }: Slot, value: unknown): string {
    // The key includes the value's hash, because an author that equivocates has two values in one
    // slot.
    const hash = toHex(labelled("aura/journal/reading/v1", canonicalText(value))).slice(0, 32);
    return `read ${this.#session} ${step} ${iteration} ${author} ${hash}`;
  }

  /**
   * Parses a value with its schema. An output that was journalled, or that the host computed when
   * it validated a person's answer, takes precedence. Otherwise a successful output is journalled.
   */
  #read(key: string, ...[schema, value]: Parameters<Parser>): Parsed {
    const { journal } = this.#secret;
    const entry = (replayOf(this.#secret) && journal.recovered(key)) ?? this.#accepted.get(key);
    // Copy a schema output that another role adopted into this role's journal, because that role's
    // journal may be erased first.
    if (entry !== undefined) this.#record(key, entry);
    if (entry === UNCHANGED) return { value };
    if (entry === OPAQUE) return parseAccepted(schema, value);
    const input = snapshotOf(value);
    const parsed = parse(schema, value);
    // Prefer the schema's fresh output if it equals the journalled snapshot, which lacks the
    // subclass of a Date or a Map.
    if (entry !== undefined)
      return "value" in parsed && snapshotOf(parsed.value) === entry
        ? parsed
        : { value: restore(entry) };
    const keep = (result: Parsed): Parsed => {
      if ("value" in result && !this.#recorded.has(key))
        this.#record(key, readingOf(input, result.value));
      return result;
    };
    return "issue" in parsed && parsed.pending
      ? { ...parsed, pending: parsed.pending.then(keep) }
      : keep(parsed);
  }

  #record(key: string, entry: string): void {
    if (!this.#recorded.has(key)) this.#secret.journal.record(key, entry);
    this.#recorded.add(key);
  }
}

/** Returns the journal entry for a schema's output `value`, given the snapshot of its input. */
export function readingOf(input: ReturnType<typeof snapshotOf>, value: unknown): string {
  const output = snapshotOf(value);
  return typeof output !== "string" ? OPAQUE : output === input ? UNCHANGED : output;
}

/**
 * Shares with the host's other roles the schema outputs for prompt answers that a role journalled
 * in earlier runs.
 */
export function shareAdopted({ journal }: RoleSecret, accepted: Map<string, string>): void {
  for (const key of journal.keys)
    if (key.startsWith(ADOPTED))
      accepted.set(key.slice(ADOPTED.length), journal.recovered(key) ?? UNCHANGED);
}

/** The stand-in author, step and iteration under which a session's parsed params are journalled. */
export const PARAMS = { author: "", step: "params", iteration: 0 } as const;
