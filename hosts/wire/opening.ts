/**
 * Derives a client-server session from its roster: the parties with their roles and keys, and the
 * params. Each party computes the session by itself, so none can open a different one.
 */
import type { Participants } from "../../dsl/model/role.ts";
import { labelled } from "../../runtime/crypto/hash.ts";
import { EVENT_LIMITS } from "../../runtime/event/envelope.ts";
import type { Session } from "../../runtime/event/session.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { openSessionFromWire } from "../../runtime/origin/new-session.ts";
import { joinedParams, paramsToWire } from "../../runtime/origin/params.ts";
import type { ScriptHeader } from "../../runtime/origin/params.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { openingParams } from "../../runtime/session/open/arguments.ts";
import { sealingKeysFor } from "../../runtime/session/sealing/offers.ts";
import { decode, encode } from "../../runtime/value/cbor.ts";
import type { CborValue } from "../../runtime/value/cbor.ts";
import type { Frame } from "./web-frames.ts";

export type Roster = Omit<Frame<"roster">, "type">;

/**
 * Validates a session's params and encodes them for the roster.
 * @throws ProtocolError `InvalidInput` for params that the schema refuses or that cannot be sent
 */
export function encodeParams(protocol: AnyProtocol, params: unknown): Uint8Array {
  return encode(paramsToWire(scriptHeaderOf(protocol), openingParams(protocol, params)));
}

/**
 * Decodes the params of a roster.
 * @throws ProtocolError for malformed bytes
 */
export function decodeParams(bytes: Uint8Array): CborValue {
  return decode(bytes, { maxBytes: EVENT_LIMITS.maxBytes, maxDepth: 32 });
}

/** Maps each role to the parties that play it. A family's members are in the order of `parties`. */
export function castOf(
  { roles }: AnyProtocol,
  parties: readonly { readonly id: string; readonly roles: readonly string[] }[],
): Participants {
  return Object.fromEntries(
    Object.entries(roles).flatMap(([role, kind]) => {
      const ids = parties.filter((party) => party.roles.includes(role)).map(({ id }) => id);
      return ids[0] === undefined ? [] : [[role, kind === "one" ? ids[0] : ids]];
    }),
  );
}

/**
 * Computes the session for a roster. Its id covers the params and each party's roles and keys, so
 * parties with the same id agree on all of those.
 * @param ledger the ledger that the roster's parties, which share no account, keep for this session
 * alone
 * @param roster needs a random `nonce` if it has no client, whose fresh id would otherwise make the
 * session unique
 * @param hasAcceptedParams true if this party has accepted the params before, as when it resumes
 * the session. They are then used as sent if the schema refuses them
 * @throws ProtocolError `InvalidInput` for params that the schema refuses
 */
export function sessionOf(
  protocol: AnyProtocol,
  ledger: Ledger,
  roster: Roster & { readonly nonce?: Uint8Array },
  hasAcceptedParams = false,
): Session {
  const participants = castOf(protocol, roster.parties);
  const keys = roster.parties.map(({ sealingKey = "" }) => sealingKey);
  const spec = {
    roster: { account: ledger.account, constitution: ledger.state.constitution },
    script: scriptHeaderOf(protocol),
    participants,
    // By default, hash the parties' sealing keys, so that the session's id covers them.
    nonce: roster.nonce ?? labelled("aura/web/opening/v1", ...keys),
    sealingKeys: sealingKeysFor(Object.values(protocol.scripts), participants, ledger),
  };
  return openSessionFromWire(
    spec,
    decodeParams(roster.params),
    hasAcceptedParams ? joinedParams : undefined,
  );
}

/**
 * Returns a protocol's name, digest and choreography options, which all its roles' scripts share.
 */
export function scriptHeaderOf({ name, digest, scripts }: AnyProtocol): ScriptHeader {
  return { ...Object.values(scripts)[0], protocol: name, digest };
}
