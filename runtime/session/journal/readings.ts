/**
 * Journals what a schema made of each payload and of the params, so that a refinement that reads a clock or a database
 * cannot refuse them on replay. A schema that only checks a shape needs no entry.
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

/** The entries for an output that equals the input, and for one that is not plain data. Others are snapshots. */
const UNCHANGED = "";
const OPAQUE = "#";

export class Readings {
  readonly #secret: RoleSecret;
  readonly #session: string;
  readonly #recorded = new Set<string>();

  constructor(secret: RoleSecret, session: string) {
    this.#secret = secret;
    this.#session = session;
  }

  /** The parser of the value in this slot. Its reading is durable after the journal's next flush. */
  at({ author, step, iteration }: Pick<SignedEvent, "author" | "step" | "iteration">): Parser {
    return (schema, value) => {
      if (!mayVary(schema)) return parse(schema, value);
      // An author that equivocates has two values in one slot.
      const hash = toHex(labelled("aura/journal/reading/v1", canonicalText(value))).slice(0, 32);
      return this.#read(
        `read ${this.#session} ${step} ${iteration} ${author} ${hash}`,
        schema,
        value,
      );
    };
  }

  #read(key: string, ...[schema, value]: Parameters<Parser>): Parsed {
    const { journal } = this.#secret;
    const entry = replayOf(this.#secret) && journal.recovered(key);
    if (entry === UNCHANGED) return { value };
    if (entry === OPAQUE) return parseAccepted(schema, value);
    const input = snapshotOf(value);
    const parsed = parse(schema, value);
    // A new output is better than an equal snapshot, which lacks the subclass of a Date or a Map.
    if (entry !== undefined)
      return "value" in parsed && snapshotOf(parsed.value) === entry
        ? parsed
        : { value: restore(entry) };
    const keep = (result: Parsed): Parsed => {
      if ("issue" in result || this.#recorded.has(key)) return result;
      const output = snapshotOf(result.value);
      this.#recorded.add(key);
      journal.record(
        key,
        typeof output !== "string" ? OPAQUE : output === input ? UNCHANGED : output,
      );
      return result;
    };
    return "issue" in parsed && parsed.pending
      ? { ...parsed, pending: parsed.pending.then(keep) }
      : keep(parsed);
  }
}

/** The slot of a session's params. */
export const PARAMS = { author: "", step: "params", iteration: 0 } as const;
