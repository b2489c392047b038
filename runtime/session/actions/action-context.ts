/** What the author's functions are given: what their types name, and nothing else; and it is theirs alone. */
import type { ActionContext } from "../../../dsl/action.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { accountAt } from "../../account/summary.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { detached } from "../../event/detached.ts";
import type { Device } from "../../event/device.ts";
import type { Session } from "../../event/session.ts";
import type { Facts, Knowledge } from "../../interpreter/instruction.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { RoleSecret } from "../journal/secret.ts";

/** What the author's functions work with. */
export interface Acting {
  readonly session: Session;
  readonly script: Script;
  readonly device: Device;
  readonly inputs: unknown;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly secret: RoleSecret;
}

interface Call extends Knowledge {
  /** Unique within the role's session, and the same in every replay. */
  readonly call: string;
}

/** Of a role: the fields of `ActionContext`, and the facts that it knows, by label. */
export function actionContext(
  acting: Acting,
  { facts, turns, call }: Call,
  signal: () => AbortSignal,
  beside: Facts = {},
): Facts {
  const { session, script, device, inputs, ledger, time, secret } = acting;
  // Every turn has streams of its own, the first too: a nonce drawn in one is never drawn again.
  const path = pathOf(turns);
  const stream =
    path === ""
      ? ["aura/session/entropy/v1", session.id, script.role]
      : ["aura/session/entropy/turn/v1", session.id, script.role, path];
  const entropy: ActionContext<unknown, unknown>["entropy"] = (purpose, ...bound) =>
    secret.derive(...stream, purpose, ...bound);
  return {
    ...knownValues(session, { facts, turns }),
    device: inputs,
    self: device.id,
    entropy,
    ...beside,
    get idempotencyKey() {
      return uuidOf(session.id, call, script.role, device.id);
    },
    get signal() {
      return signal();
    },
    get account() {
      return accountAt(ledger.state, time.epoch());
    },
    get epoch() {
      return time.epoch();
    },
  };
}

/** Of everyone: the fields of `CommonContext`, and the facts that all agree on, by label. */
export function commonContext({ session }: Pick<Acting, "session">, known: Call): Facts {
  return Object.freeze({
    ...knownValues(session, known),
    get idempotencyKey() {
      return uuidOf(session.id, known.call);
    },
  });
}

/** A name-based UUID of version 8 (RFC 9562, section 5.8). */
function uuidOf(...name: readonly string[]): string {
  const hex = toHex(labelled("aura/session/idempotency/v1", ...name));
  return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
}

function knownValues(session: Session, { facts, turns }: Knowledge): Facts {
  const { id, params, participants } = session;
  return detached({
    ...facts,
    params,
    session: id,
    participants,
    cast: participants,
    ...turnContext(turns),
  });
}

/** The turn of the innermost recursion, and what the turns before made known; nothing outside of recursions. */
function turnContext(turns: Knowledge["turns"]): Facts {
  const innermost = turns.at(-1);
  // A role that is not told of each turn cannot count them.
  if (innermost?.atMost === undefined) return {};
  const kept = turns.map(({ last }) => last).filter((last) => last !== undefined);
  if (kept.length === 0) return { turn: innermost.turn };
  // Of two recursions that keep one step, the inner one's counts.
  const all = new Map(kept.flatMap((facts) => Object.entries(facts)));
  const last = Object.fromEntries([...all].filter(([, value]) => value !== undefined));
  return { turn: innermost.turn, last: Object.freeze(last) };
}

/** Labels of loops hold neither a blank nor a slash. */
function pathOf(turns: Knowledge["turns"]): string {
  const repeated = turns.filter(({ isOnce }) => isOnce === undefined);
  return repeated.map(({ loop, turn }) => `${loop} ${turn}`).join("/");
}
