/** What must hold of a session before anybody writes in it. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import type { PayloadSchema } from "../../../dsl/event.ts";
import { invalidParams } from "../../origin/params.ts";
import { MOST_PACE, membersOf } from "../../event/session.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Session } from "../../event/session.ts";
import { amountsOf, hasTurns } from "../../interpreter/amount.ts";
import { parse } from "../../value/parse.ts";
import { mutableCopy } from "../../value/plain.ts";
import { EVENT_LIMITS } from "../../event/envelope.ts";
import { isFormat1 } from "../../compat/format1/script.ts";
import { outgoing } from "../../value/outgoing.ts";
import { fromWire } from "../../value/wire.ts";

/**
 * Refuses a session that its scripts cannot run.
 *
 * @throws ProtocolError `InvalidInput` for a script of another choreography, and for a role that nobody
 *   plays; `Infeasible` for a span or a count that its parameters or its participants make impossible
 */
export function requireBeginning(scripts: readonly Script[], session: Session): void {
  requireSameChoreography(scripts, session);
  requirePlayers(scripts, session);
  for (const script of scripts) requireAmounts(script, script.steps, session, 1);
}

/**
 * Refuses a choreography in the place of its protocol: both have one name.
 *
 * @throws ProtocolError `InvalidInput` where it is one
 */
export function requireProtocol(protocol: { readonly name: string }): void {
  if (!("session" in protocol)) return;
  const { name } = protocol;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "expected a generated protocol, but got a choreography",
    todo: `Import it from generated/${name}.protocol, which aura generate writes`,
    where: { protocol: name },
  });
}

/**
 * Refuses participants that are not those of the protocol.
 *
 * @throws ProtocolError `InvalidInput` for a role that is missing or unknown, and where one device is to play
 *   a family, or several a role of one
 */
export function requireRoles(
  {
    name,
    roles,
  }: { readonly name: string; readonly roles: Readonly<Record<string, "one" | "many">> },
  participants: Participants,
): void {
  const refused = (what: string, role: string): ProtocolError => {
    const wanted = Object.entries(roles).map(([each, kind]) => `${each}: ${forms[kind]}`);
    const todo = `Give participants ${wanted.join(", ")}`;
    return new ProtocolError({ code: "InvalidInput", what, todo, where: { protocol: name, role } });
  };
  for (const [role, kind] of Object.entries(roles)) {
    const players = Object.hasOwn(participants, role) ? participants[role] : undefined;
    if (players === undefined || players.length === 0)
      throw refused(`nobody plays '${role}'`, role);
    if ((kind === "one") !== (typeof players === "string")) {
      throw refused(
        `'${role}' is for ${kind === "one" ? "one device" : "a list of devices"}`,
        role,
      );
    }
  }
  const unknown = Object.keys(participants).find((role) => !Object.hasOwn(roles, role));
  if (unknown !== undefined) throw refused(`the protocol has no role '${unknown}'`, unknown);
}

/** What is wrong with the parameters of a session; nothing where the protocol has no schema of them. */
export function paramsFault({ params: schema }: WithParams, params: unknown): string | undefined {
  const valid = parse(schema, mutableCopy(params));
  return "issue" in valid ? `invalid parameters: ${valid.issue}` : undefined;
}

/** @throws ProtocolError `InvalidInput` for parameters that the protocol's schema refuses */
export function requireParams(protocol: WithParams & { readonly name: string }, params: unknown) {
  const valid = parse(protocol.params, mutableCopy(params));
  if ("issue" in valid) throw invalidParams({ protocol: protocol.name }, valid);
}

/**
 * The params to open a session with. Format 1 scripts do not parse them, so the defaults are filled in here.
 *
 * @throws ProtocolError as {@link requireParams}
 */
export function openingParams(
  protocol: WithParams & {
    readonly name: string;
    readonly scripts: Readonly<Record<string, Script>>;
  },
  params: unknown,
): unknown {
  requireParams(protocol, params);
  if (protocol.params === undefined || !Object.values(protocol.scripts).some(isFormat1))
    return params;
  const filled = outgoing(params, { ...EVENT_LIMITS, schema: protocol.params, format1: true });
  return "wire" in filled ? fromWire(filled.wire) : params;
}

/** @throws ProtocolError `InvalidInput` for what is no pace */
export function requirePace(protocol: { readonly name: string }, pace = 1): void {
  if (Number.isSafeInteger(pace) && pace >= 1 && pace <= MOST_PACE) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `pace is ${pace}`,
    todo: `Give a whole number from 1 to ${MOST_PACE}: so many epochs for each that the choreography counts`,
    where: { protocol: protocol.name },
  });
}

interface WithParams {
  readonly params?: PayloadSchema<unknown>;
}

const forms = Object.freeze({ one: "a device id", many: "a list of device ids" });

/** Two versions of a choreography do not mix: their devices would wait for different things. */
function requireSameChoreography(scripts: readonly Script[], session: Session): void {
  const other = scripts.find(
    ({ protocol, digest }) => protocol !== session.protocol || digest !== session.digest,
  );
  if (other === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the session is of another choreography, or another version of it: ${session.protocol}`,
    todo: "Open the session with the scripts that its devices run",
    where: { protocol: other.protocol, role: other.role },
  });
}

/** A misspelt role among the participants leaves the right one without a device: it would be waited for in vain. */
function requirePlayers(scripts: readonly Script[], { participants, protocol }: Session): void {
  const roles = scripts.flatMap(({ role, steps }) => [role, ...allNodes(steps).flatMap(heardBy)]);
  const role = roles.find((each) => membersOf(participants, each).length === 0);
  if (role === undefined) return;
  const named = Object.keys(participants).join(", ");
  throw new ProtocolError({
    code: "InvalidInput",
    what: `nobody plays '${role}'`,
    todo: `Give it devices in the session's participants, which name ${named}`,
    where: { protocol, role },
  });
}

/** The role whose event `node` waits for, if it waits. */
function heardBy(node: ScriptNode): readonly string[] {
  return "from" in node ? [node.from] : [];
}

/** Most turns of a loop that are looked at before the first: of later ones, a role finds out on its way. */
const mostTurns = 1000;

/** What depends on parameters: a quorum that no family has would be waited for in vain. */
function requireAmounts(script: Script, body: ScriptBody, session: Session, turns: number): void {
  for (const node of body) {
    const count = hasTurns(node) ? Math.min(turns, mostTurns) : 1;
    const most = Array.from({ length: count }, (_, turn) => mostIn(script, node, session, turn));
    const inside = node.instruction === "Loop" ? Math.max(...most) : turns;
    for (const inner of bodiesIn<ScriptNode>(node)) requireAmounts(script, inner, session, inside);
  }
}

/** How many turns the node can have, if it is a loop. */
function mostIn({ protocol, role }: Script, node: ScriptNode, session: Session, turn: number) {
  const amounts = amountsOf(node, session, turn);
  if (!("what" in amounts)) return amounts.atMost;
  const step = node.label ?? "";
  throw new ProtocolError({ ...amounts, where: { protocol, role, step } });
}
