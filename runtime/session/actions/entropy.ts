/**
 * Builds the `entropy` of an action's context. A stream does not depend on the step, so that a later
 * step can draw a nonce again, nor on the receiver, so that all shares can lie on one polynomial.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ActionContext } from "../../../dsl/model/action.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { labelOf } from "../../event/addressed.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Instruction, Knowledge } from "../../interpreter/instruction.ts";
import type { RoleEnv } from "../role/role-env.ts";

type Entropy = ActionContext<unknown, unknown>["entropy"];
type StreamName = readonly (string | Uint8Array)[];

/** One call of a function that runs once for each member of a family. */
export interface MemberDraw {
  readonly step: string;
  /** The context field that holds the member: `to` in a payload, and `member` in a call's `inputs`. */
  readonly field: "to" | "member";
  readonly id: string;
}

/** The member that each stream of a step was first drawn for, by the hash of the stream's name. */
interface Draws {
  readonly iteration: string;
  readonly members: Map<string, string>;
}

/** Each role's draws, by step. Only the latest iteration is kept, because a loop may be endless. */
const drawsByRole = new WeakMap<RoleEnv, Map<string, Draws>>();

/** Returns the member that an action is called for, if its step calls it for each member of a family. */
export function memberOf({
  label,
  to,
  facts: { member },
}: Extract<Instruction, { readonly kind: "Compute" }>): MemberDraw | undefined {
  if (to !== undefined) return { step: label, field: "to", id: to };
  return typeof member === "string"
    ? { step: labelOf(label), field: "member", id: member }
    : undefined;
}

export function entropyOf(env: RoleEnv, turns: Knowledge["turns"], member?: MemberDraw): Entropy {
  const { session, script, secret } = env;
  return (purpose, ...given) => {
    const name = [purpose, ...given.filter(isBound)];
    const isShared = given.some((each) => !isBound(each) && each.shared);
    // Each iteration has its own entropy streams, so that no nonce is drawn twice.
    const iteration = iterationPath(turns);
    const scope =
      iteration === ""
        ? ["aura/session/entropy/v1", session.id, script.role]
        : ["aura/session/entropy/turn/v1", session.id, script.role, iteration];
    const stream = secret.derive(...scope, ...name);
    if (member !== undefined && !isShared && secret.hasCurrentRules)
      refuseReuse(env, member, iteration, name);
    return stream;
  };
}

/** Tells a part of a stream's name from the option `shared`. */
function isBound(given: Parameters<Entropy>[1]): given is string | Uint8Array {
  return typeof given !== "object" || !("shared" in given);
}

/** Throws if the step has drawn this stream for another member. The text omits the stream's name, which may be secret. */
function refuseReuse(
  env: RoleEnv,
  { step, field, id }: MemberDraw,
  iteration: string,
  name: StreamName,
): void {
  const steps = getOrMake(drawsByRole, env, () => new Map<string, Draws>());
  if (steps.get(step)?.iteration !== iteration) steps.delete(step);
  const { members } = getOrMake(steps, step, () => ({ iteration, members: new Map() }));
  const key = toHex(labelled("aura/session/entropy/name/v1", ...name));
  // A replay does not call an answered action again, so only the journal knows of its draws.
  const entry = `draw ${env.session.id} ${step} ${iteration} ${key}`;
  const { journal } = env.secret;
  if (!members.has(key)) {
    const first = journal.recovered(entry) ?? id;
    members.set(key, first);
    journal.record(entry, first);
  }
  if (members.get(key) === id) return;
  const whom = field === "to" ? "receivers" : "members";
  throw new ProtocolError({
    code: "InvalidInput",
    what: `entropy would give the same bytes to several ${whom}, who would share any mask, nonce or key made from them`,
    todo: `Write entropy(purpose, ${field}). If equal bytes are meant, as for the polynomial of a secret sharing, write entropy(purpose, { shared: true })`,
    where: { protocol: env.script.protocol, step },
  });
}

/**
 * Encodes the enclosing loops' iterations as text, without the loops in which the role repeats no
 * step (`isOnce`). The text is unambiguous, because loop labels contain neither spaces nor slashes.
 */
function iterationPath(turns: Knowledge["turns"]): string {
  const repeated = turns.filter(({ isOnce }) => isOnce === undefined);
  return repeated.map(({ loop, turn }) => `${loop} ${turn}`).join("/");
}
