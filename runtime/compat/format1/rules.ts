/**
 * The rules of a session that format 1 devices can join. Format 1 is the wire format of an earlier
 * release of this library. Such devices cannot decode floats, bigints, Dates or `undefined`, and do
 * not parse a session's params with their schema. A current device follows these rules so that both
 * compute the same session ids and values. `FormatRules` describes each of them.
 */
import { EVENT_LIMITS } from "../../event/envelope.ts";
import { requireFormat } from "../../ledger/format-support.ts";
import { outgoing, outgoingTask } from "../../value/outgoing.ts";
import { fromWire } from "../../value/wire.ts";
import type { FormatRules } from "../format-rules.ts";
import { refuseDoubleTransform } from "./double-transform.ts";
import { pickCalleeSession } from "./public-params.ts";

export const format1Rules: FormatRules = {
  // Format 1 validates params without parsing them, so the opener fills in the defaults.
  openingParams(params, schema) {
    if (schema === undefined) return params;
    const filled = outgoing(params, { ...EVENT_LIMITS, schema, format1: true });
    return "wire" in filled ? fromWire(filled.wire) : params;
  },

  // Params are sent as given, so that all devices derive the same id for a nested session.
  encodeParams(params, sending, protocol) {
    const result = outgoing(params, { format1: true, ...sending, schema: undefined });
    if ("wire" in result) return result;
    // Format 1 cannot carry these params. If the current encoding can, advise an upgrade.
    const current = outgoing(params, { ...sending, schema: undefined });
    if ("issue" in current) return current;
    return { ...result, todo: `Run aura generate for ${protocol}, and update all its devices` };
  },
  parsesParams: false,

  // A value that only the current encoding can carry is sent once all participants have upgraded.
  *encodePayload(payload, sending, { ledger, session, place }) {
    const old = yield* outgoingTask(payload, { format1: true, ...sending });
    if ("wire" in old) return old;
    const current = yield* outgoingTask(payload, sending);
    if ("wire" in current) {
      const devices = Object.values(session.participants).flat();
      requireFormat(ledger, devices, 2, "sending a float, bigint, Date or undefined", place);
    }
    return current;
  },

  checkReceived: refuseDoubleTransform,
  pickCallee: pickCalleeSession,
  comparesResults: false,
  joinsCompleted: false,
  lendsShares: false,
};
