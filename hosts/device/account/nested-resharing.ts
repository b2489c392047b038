/**
 * Derives a nested resharing from its caller. The first device to reach the call writes its opening record, and a reader
 * may not admit that author: the new device of a recovery, or one that has been removed since.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { ResharingParams } from "../../../protocols/index.ts";
import { scriptsUnder } from "../../../runtime/compat/scripts.ts";
import type { Session } from "../../../runtime/event/session.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import type { SessionLog } from "./session-log.ts";

/** @param protocol the caller's, which has a step `Reshare` */
export function includeResharing(
  resharings: SessionLog<ResharingParams>,
  caller: Session,
  protocol: { readonly scripts: Readonly<Record<string, Script>> },
  { packageHash, threshold, nextThreshold }: ResharingParams,
): void {
  const call = Object.values(scriptsUnder(protocol.scripts, caller.digest))
    .flatMap(({ steps }) => steps)
    .find(({ label }) => label === "Reshare");
  if (call?.instruction !== "RunSubProtocol")
    throw new TypeError("the protocol calls no resharing");
  const params = { packageHash, threshold, nextThreshold };
  try {
    resharings.include(childSession(caller, { ...call, iteration: 0, params }));
  } catch (error) {
    // No device can run the call of a session with invalid participants.
    if (!(error instanceof ProtocolError)) throw error;
  }
}
