/** Checks the argument of `.returns({ ROLE: LABEL })`. `chain.ts` defines the type parameters. */
import type { AnyFacts, HeadType } from "../model/global-type.ts";
import type { Ended, SessionRest } from "../session/expect-type.ts";
import type { KnownTo } from "./facts.ts";

/** Accepts any value, so that `OwnLabel` can report a wrong one at its role. */
export type LabelsByRole = Readonly<Record<string, unknown>>;

/**
 * The argument of `returns` for the private results `M`: `M` if the session type has ended and each
 * role knows its value, and otherwise error messages. While an editor completes a label, `M` is no
 * object, and a message would be offered as a completion.
 */
export type ResultsByRole<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  M,
> = Rest extends Ended
  ? [keyof M] extends [never]
    ? "no role is named: write returns({ role: 'Label' }), or returns('nothing')"
    : {
        readonly [Role in keyof M]: Role extends H["roles"]
          ? OwnLabel<KnownTo<Facts, Role>, Role, M[Role]>
          : `'${Role & string}' is not a role of ${H["name"]}: name one of its roles`;
      }
  : [M] extends [object]
    ? `the session still expects the step '${Rest["label"]}'`
    : never;

/**
 * `L` if it is among the labels that `Role` knows, and otherwise an error message. An empty string
 * gives those labels, which an editor offers as completions.
 */
type OwnLabel<Known extends string, Role extends string, L> = "" extends L
  ? Known
  : [L] extends [Known]
    ? L
    : L extends "nothing"
      ? `leave '${Role}' out: a role that is not named gets undefined`
      : L extends string
        ? `'${Role}' does not know '${L}': return a value that it computes or receives`
        : `write one label for each role: to return several values, gather them in a local step at '${Role}'`;
