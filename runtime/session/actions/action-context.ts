/**
 * Builds the context that a user's function receives. It holds exactly the fields that its type lists, frozen or
 * copied.
 */
import { accountAt } from "../../account/summary.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { addresseeOf, labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { detached } from "../../event/detached.ts";
import { boundedSegment } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Facts, Knowledge } from "../../interpreter/instruction.ts";
import { keysField } from "../../interpreter/shared-keys.ts";
import { iterationContext } from "../../interpreter/turns.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { entropyOf } from "./entropy.ts";
import type { MemberDraw } from "./entropy.ts";

/**
 * One call of a user's function. `facts` are the step values that it may read, by label, and
 * `turns` are the iterations of the loops around it.
 */
interface Call extends Knowledge {
  /**
   * The name of this call of the action, which is unique within the role's session and the same in
   * every replay.
   */
  readonly call: string;
  /** Called whenever the function reads `device`, the private inputs. */
  readonly onDeviceRead?: () => void;
  /** Set if the function runs once for each member of a family. */
  readonly member?: MemberDraw | undefined;
}

/**
 * Builds the context of a role's own function: the fields of `ActionContext`, and the role's values
 * by label.
 * @param signal returns the abort signal, and is called only if the function reads that field
 * @param extra fields that only some steps have, such as `to`
 */
export function actionContext(
  env: RoleEnv,
  { facts, turns, call, onDeviceRead, member }: Call,
  signal: () => AbortSignal,
  extra: Facts = {},
): Facts {
  const { session, device, inputs, ledger, time } = env;
  const context = {
    get device() {
      onDeviceRead?.();
      return inputs;
    },
    self: device.id,
    entropy: entropyOf(env, turns, member),
    get idempotencyKey() {
      return idempotencyKeyOf(env, call, false);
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
  return Object.assign(addSharedFields(context, session, { facts, turns }), extra);
}

/**
 * Builds the context of a shared computation, a function that every device runs and that must give
 * the same result on all. It has the fields of `CommonContext`, and the agreed values by label.
 */
export function commonContext(env: RoleEnv, known: Call): Facts {
  const context = {
    get idempotencyKey() {
      return idempotencyKeyOf(env, known.call, true);
    },
  };
  return Object.freeze(addSharedFields(context, env.session, known));
}

/**
 * Derives a call's idempotency key, a name-based UUID of version 8 (RFC 9562, section 5.8). A
 * shared computation has the same key on all devices.
 */
export function idempotencyKeyOf(
  { session, script, device }: RoleEnv,
  call: string,
  isCommon: boolean,
): string {
  return uuidOf([session.id, call, ...(isCommon ? [] : [script.role, device.id])]);
}

/** Returns the idempotency key that the action of a role's message received. */
export function idempotencyKeyOfMessage(message: SignedEvent, role: string): string {
  const { session, step, iteration, author } = message;
  return uuidOf([session, payloadCall(labelOf(step), iteration, addresseeOf(step)), role, author]);
}

/** Names the call of the action that computes a message's payload. */
export function payloadCall(label: string, iteration: number, to = ""): string {
  return `payload ${label} ${iteration} ${to}`;
}

function uuidOf(name: readonly string[]): string {
  const hex = toHex(labelled("aura/session/idempotency/v1", ...name));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 30)}`;
}

/**
 * A cached copy of each session's params and participants. If it is deeply frozen, contexts share
 * it without copying again.
 */
const copies = new WeakMap<Session, Pick<Session, "params" | "participants">>();

/** Adds the role's step values, the session's fields and the loop iteration to a context. */
function addSharedFields(
  context: Record<string, unknown>,
  session: Session,
  { facts, turns }: Knowledge,
): Facts {
  const { params, participants } = getOrMake(copies, session, () => ({
    params: detached(session.params),
    participants: detached(session.participants),
  }));
  for (const label of Object.keys(facts)) context[label] = detached(facts[label]);
  context["params"] = detached(params);
  // Checkpoints do not change the id that the functions of a bounded loop see.
  context["session"] = boundedSegment(session)?.of ?? session.id;
  context["participants"] = participants;
  return Object.assign(context, iterationContext(turns), keysField(session));
}
