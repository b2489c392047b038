/** Builds a new session, whose id hashes all that defines it, such as its protocol, params, participants and nonce. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { quotedInput } from "../../dsl/errors/quoted-input.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { AccountRoster } from "../account/authority.ts";
import { detached } from "../event/detached.ts";
import { encodeOrigin } from "../event/origin-keys.ts";
import { packNonce } from "../event/pinned-keys.ts";
import type { PinnedKeys } from "../event/pinned-keys.ts";
import { idOf } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import type { CborValue } from "../value/cbor.ts";
import { fromWire } from "../value/wire.ts";
import { paramsToWire, parsedParams } from "./params.ts";
import type { ScriptHeader } from "./params.ts";
import type { Parser } from "../value/parse.ts";

/** @tier advanced */
export interface SessionSpec extends PinnedKeys {
  /** The account and its current members. */
  readonly roster: Pick<AccountRoster, "account" | "constitution">;
  /** The script of any role of the protocol. */
  readonly script: ScriptHeader;
  readonly params: unknown;
  readonly participants: Participants;
  /** Distinguishes sessions with the same protocol, params and participants. 16 random bytes are enough. */
  readonly nonce: Uint8Array;
  /** The epoch at which the session expires. By default it never does. */
  readonly expires?: number;
  /** Multiplies the choreography's deadlines; see {@link Session.pace}. */
  readonly pace?: number;
  /** The epoch length in milliseconds; see {@link Session.epochMs}. */
  readonly epochMs?: number | undefined;
  /** The participants' encryption keys, from `sealingKeysFor`. Required if a step is sealed. */
  readonly sealingKeys?: Readonly<Record<string, string>> | undefined;
  /** The `groupKey` of the account's `sig` key, from its constitution. Required if the group signs a step. */
  readonly groupKey?: Uint8Array | undefined;
}

/**
 * The session that `spec` describes. Every participating device makes it from the same values.
 *
 * @throws ProtocolError `InvalidInput` for an unknown or repeated device, an empty family, or params that cannot be
 *   encoded
 * @tier advanced
 */
export function openSession(spec: SessionSpec): Session {
  return openSessionFromWire(spec, paramsToWire(spec.script, spec.params));
}

/** Like {@link openSession}, with the params in their wire form. With a `secret`, the session is encrypted. */
export function openSessionFromWire(
  spec: Omit<SessionSpec, "params"> & { readonly secret?: Uint8Array | undefined },
  wire: CborValue,
  parser?: Parser,
): Session {
  const { roster, script, nonce } = spec;
  const params = parsedParams(script, fromWire(wire), parser);
  const participants = detached(spec.participants);
  checkParticipants(participants, roster, script.protocol);
  const { protocol, digest } = script;
  const { expires, pace, epochMs, sealingKeys, groupKey } = spec;
  const optionalFields = present({
    expires,
    pace,
    epochMs,
    sealingKeys: detached(sealingKeys),
    groupKey,
  });
  const originFields = {
    account: roster.account,
    protocol,
    digest,
    params: wire,
    nonce: packNonce(nonce, spec),
    ...optionalFields,
  };
  const origin = encodeOrigin("opened", { ...originFields, cast: participants }, spec.secret);
  const { account } = roster;
  const id = idOf(origin);
  return Object.freeze({
    id,
    account,
    protocol,
    digest,
    params,
    participants,
    ...optionalFields,
    ...present({ keys: detached(spec.keys), deviceNames: detached(spec.deviceNames) }),
    origin,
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
            : `the account has no device ${quotedInput(unknown, { mark: "'" })}`;
    if (problem === undefined) continue;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `invalid participants: ${problem}`,
      todo: "Name devices and guardians of the account, each once",
      where: { protocol, role },
    });
  }
}
