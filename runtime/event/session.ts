/** One run of a protocol: who plays what, about what, under an id that binds it all. */
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors.ts";
import { present } from "../../dsl/present.ts";
import type { Participants } from "../../dsl/role.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { byName } from "./by-name.ts";
import { encode, readCbor } from "../value/cbor.ts";
import { detached } from "./detached.ts";
import type { AccountRoster } from "../account/authority.ts";
import { fromWire } from "../value/wire.ts";
import { paramsToWire, parsedParams } from "../origin/params.ts";
import type { ScriptHead } from "../origin/params.ts";

/** The devices that play `role`. */
export function membersOf(participants: Participants, role: string): readonly string[] {
  const players = Object.hasOwn(participants, role) ? participants[role] : undefined;
  if (players === undefined) return [];
  return typeof players === "string" ? [players] : players;
}

/** The roles that a device plays. */
export function rolesPlayedBy(participants: Participants, device: string): readonly string[] {
  return Object.keys(participants).filter((role) => membersOf(participants, role).includes(device));
}

export interface Session {
  /** Hex. Equal on two devices only if everything below is. */
  readonly id: string;
  readonly account: string;
  readonly protocol: string;
  /** Digest of the choreography. */
  readonly digest: string;
  /** Public parameters, as their schema has parsed them. */
  readonly params: unknown;
  readonly participants: Participants;
  /** The first epoch in which the session has run out of time; never where absent. */
  readonly expires?: number;
  /** How many epochs pass for each one that the choreography counts; 1 where absent. */
  readonly pace?: number;
  /** The epoch length that converts durations such as `"30s"`; 1000 if absent. */
  readonly epochMs?: number;
  /** Device id → name of the key that the device is sealed to here; absent where no step is sealed. */
  readonly sealingKeys?: Readonly<Record<string, string>>;
  /** The Ed25519 key of the account's group, where a step is an event that the group signs. */
  readonly groupKey?: Uint8Array;
  /** What the id is the hash of: by it a stranger can check all of the above but the account. */
  readonly origin: SessionOrigin;
}

/** Canonical bytes of what makes a session this one. */
export interface SessionOrigin {
  readonly kind: "opened" | "called";
  readonly bytes: Uint8Array;
}

export interface SessionSpec {
  /** The account, and who belongs to it now. */
  readonly roster: Pick<AccountRoster, "account" | "constitution">;
  /** The script of any role of the protocol. */
  readonly script: ScriptHead;
  readonly params: unknown;
  readonly participants: Participants;
  /** Tells two runs of the same protocol about the same thing apart; 16 random bytes will do. */
  readonly nonce: Uint8Array;
  /** The first epoch in which the session has run out of time; never where absent. */
  readonly expires?: number;
  /** As {@link Session.pace}. */
  readonly pace?: number;
  /** As {@link Session.epochMs}. */
  readonly epochMs?: number | undefined;
  /** Needed where a step is sealed: what `sealingKeysFor` gives. */
  readonly sealingKeys?: Readonly<Record<string, string>> | undefined;
  /** Needed where the group signs a step: what `groupKeyFor` gives. */
  readonly groupKey?: Uint8Array | undefined;
}

/**
 * The session that `spec` describes. Every device that takes part makes it from the same values.
 *
 * @throws ProtocolError `InvalidInput` for participants among whom there is an unknown device, an empty family or a
 *   device that stands twice in a family, or for parameters without a canonical encoding
 */
export function openSession(spec: SessionSpec): Session {
  const { roster, script, nonce } = spec;
  const wire = paramsToWire(script, spec.params);
  const [params, participants] = [
    parsedParams(script, fromWire(wire)),
    detached(spec.participants),
  ];
  checkParticipants(participants, roster, script.protocol);
  const { protocol, digest } = script;
  const { expires, pace, epochMs, sealingKeys, groupKey } = spec;
  const end = present({ expires, pace, epochMs, sealingKeys: detached(sealingKeys), groupKey });
  const made = { account: roster.account, protocol, digest, params: wire, nonce, ...end };
  const binding = encode({ ...made, cast: participants });
  const origin = Object.freeze({ kind: "opened", bytes: binding } as const);
  const { account } = roster;
  const id = idOf(origin);
  return Object.freeze({ id, account, protocol, digest, params, participants, ...end, origin });
}

/** Stands on the ledger in place of a call's params if they derive from a sealed value. */
export const WITHHELD_PARAMS = "(withheld: derived from a sealed value)";

/** Where in its parent a nested choreography is called, and how. */
export interface Calling {
  /** The calling step, and its turn. */
  readonly label: string;
  readonly iteration: number;
  readonly script: ScriptHead;
  /** Role of the callee → role of the parent that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  /** Those roles of the callee that are families; as its parent has them where not given. */
  readonly families?: readonly string[];
  readonly params: unknown;
}

/**
 * The session of a nested choreography, one for each turn of each place in its parent that calls it.
 *
 * @throws ProtocolError `InvalidState` where nobody plays a role, or a family one of a single device
 */
export function childSession(parent: Session, calling: Calling): Session {
  const { label, iteration, script, families } = calling;
  const wire = paramsToWire(script, calling.params);
  const params = parsedParams(script, fromWire(wire));
  const { protocol, digest } = script;
  const participants = Object.fromEntries(
    Object.entries(calling.roles).map(([role, from]) => [
      role,
      asKind(role, playersOf(parent, from), families, protocol),
    ]),
  );
  const { account, pace, epochMs, sealingKeys, groupKey } = parent;
  const turn = iteration === 0 ? {} : { iteration };
  // Named here too: whoever judges an event of this session need not know its parent.
  const key = present({ groupKey });
  const made = { parent: parent.id, label, protocol, digest, params: wire, ...turn, ...key };
  const binding = encode({ ...made, cast: participants });
  const origin = Object.freeze({ kind: "called", bytes: binding } as const);
  const id = idOf(origin);
  // The parent's id stands for them.
  const common = present({ pace, epochMs, sealingKeys, groupKey });
  return Object.freeze({ id, account, protocol, digest, params, participants, ...common, origin });
}

function idOf({ kind, bytes }: SessionOrigin): string {
  const label = kind === "opened" ? "aura/session/v1" : "aura/session/child/v1";
  return toHex(labelled(label, bytes));
}

/** Where an epoch is a second, one of such a session is twelve days: no span is beyond all numbers. */
export const MOST_PACE = 2 ** 20;

const text = v.string();
/** Who counts a family would else wait for more devices than there are. */
const family = v.pipe(
  v.array(text),
  v.check((devices) => new Set(devices).size === devices.length),
);
const bound = {
  protocol: text,
  digest: text,
  params: v.unknown(),
  cast: byName(v.union([text, family])),
  groupKey: v.optional(v.instance(Uint8Array)),
};
const shapes = Object.freeze({
  opened: v.strictObject({
    ...bound,
    account: text,
    nonce: v.instance(Uint8Array),
    expires: v.optional(v.pipe(v.number(), v.safeInteger())),
    pace: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.maxValue(MOST_PACE))),
    epochMs: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
    sealingKeys: v.optional(byName(text)),
  }),
  called: v.strictObject({
    ...bound,
    parent: text,
    label: text,
    iteration: v.optional(v.number()),
  }),
});
const limits = Object.freeze({ maxBytes: 256 * 1024, maxDepth: 32 });

/** The session that these bytes make, with its params decoded but not parsed; `undefined` where they make none. */
export function readOrigin(origin: SessionOrigin): Omit<Session, "account" | "origin"> | undefined {
  const reading = readCbor(origin.bytes, limits);
  if (!reading.ok) return undefined;
  const parsed = v.safeParse(shapes[origin.kind], reading.value);
  if (!parsed.success) return undefined;
  const { protocol, digest } = parsed.output;
  const params = detached(fromWire(parsed.output.params));
  const participants = frozen(parsed.output.cast);
  const { expires, pace, epochMs, sealingKeys, groupKey } = {
    expires: undefined,
    pace: undefined,
    epochMs: undefined,
    sealingKeys: undefined,
    ...parsed.output,
  };
  const end = present({ expires, pace, epochMs, sealingKeys: detached(sealingKeys), groupKey });
  return { id: idOf(origin), protocol, digest, params, participants, ...end };
}

/** The session with its params parsed from its origin. Params that the schema refuses stay, so that it can be declined. */
export function withParsedParams<S extends Pick<Session, "digest" | "params" | "origin">>(
  session: S,
  script: ScriptHead | undefined,
): S {
  if (script?.params === undefined) return session;
  try {
    const head = { ...script, digest: session.digest };
    return { ...session, params: parsedParams(head, readOrigin(session.origin)?.params) };
  } catch (error) {
    if (error instanceof ProtocolError) return session;
    throw error;
  }
}

/** Id of the session that called this one; nothing where none did. */
export function callerOf({ kind, bytes }: SessionOrigin): string | undefined {
  const reading = readCbor(bytes, limits);
  if (kind !== "called" || !reading.ok) return undefined;
  const parsed = v.safeParse(shapes.called, reading.value);
  return parsed.success ? parsed.output.parent : undefined;
}

/** A single device can be a family; a family can be no single device. */
function asKind(
  role: string,
  players: string | readonly string[],
  families: readonly string[] | undefined,
  protocol: string,
): string | readonly string[] {
  if (families === undefined || families.includes(role) !== (typeof players === "string")) {
    return players;
  }
  if (typeof players === "string") return [players];
  throw new ProtocolError({
    code: "InvalidState",
    what: `a family is mapped to the single-device role '${role}'`,
    todo: "Map the role to one that a single device plays",
    where: { protocol, role },
  });
}

function playersOf(session: Session, role: string): string | readonly string[] {
  const players = Object.hasOwn(session.participants, role)
    ? session.participants[role]
    : undefined;
  if (players !== undefined) return players;
  throw new ProtocolError({
    code: "InvalidState",
    what: `nobody plays the role '${role}'`,
    todo: "Map each role of the nested protocol to a role of this one",
    where: { protocol: session.protocol },
  });
}

function checkParticipants(
  participants: Participants,
  roster: SessionSpec["roster"],
  protocol: string,
): void {
  const known = new Set(roster.constitution.members.map(({ id }) => id));
  for (const [role, players] of Object.entries(participants)) {
    const devices = typeof players === "string" ? [players] : players;
    const unknown = devices.find((device) => !known.has(device));
    const problem =
      devices.length === 0
        ? "nobody plays it"
        : new Set(devices).size < devices.length
          ? "a device is listed twice"
          : unknown === undefined
            ? undefined
            : `the account has no device '${unknown}'`;
    if (problem === undefined) continue;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `invalid participants: ${problem}`,
      todo: "Name devices and guardians of the account, each once",
      where: { protocol, role },
    });
  }
}

function frozen(participants: Participants): Participants {
  for (const players of Object.values(participants)) Object.freeze(players);
  return Object.freeze(participants);
}
