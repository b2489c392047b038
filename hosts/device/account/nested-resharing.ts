/**
 * Devices learn who holds shares of a threshold key from a log of the resharing sessions, which
 * issue those shares. A recovery, or a resharing under a lock, runs one as a nested session. This
 * file reconstructs that session from its parent session. The nested session's opening record may
 * be missing, because a ledger rejects events from authors that it does not know as members, such
 * as the new device of a recovery or a device removed since.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { ResharingParams } from "../../../protocols/index.ts";
import { scriptsUnder } from "../../../runtime/interpreter/legacy-digest.ts";
import type { Session } from "../../../runtime/event/session.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import type { SessionLog } from "./session-log.ts";

type WithResharing = { readonly scripts: Readonly<Record<string, Script>> };

/** Adds the resharing that is nested in the parent session `caller` to the log of resharings. */
export function includeResharing(
  resharings: SessionLog<ResharingParams>,
  caller: Session,
  protocol: WithResharing,
  params: ResharingParams,
): void {
  const nested = nestedResharing(caller, protocol, params);
  if (nested !== undefined) resharings.include(nested);
}

/**
 * Returns the resharing that is nested in the parent session `caller`, or `undefined` if the
 * participants are invalid, so that no device can run it.
 * @param protocol the parent's protocol, which must have a step labelled `Reshare`
 */
export function nestedResharing(
  caller: Session,
  protocol: WithResharing,
  { packageHash, threshold, nextThreshold }: ResharingParams,
): Session | undefined {
  const call = Object.values(scriptsUnder(protocol.scripts, caller.digest))
    .flatMap(({ steps }) => steps)
    .find(({ label }) => label === "Reshare");
  if (call?.instruction !== "RunSubProtocol")
    throw new TypeError("the protocol calls no resharing");
  const params = { packageHash, threshold, nextThreshold };
  try {
    return childSession(caller, { ...call, iteration: 0, params });
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    return undefined;
  }
}
