/** The exported `openSession`, which also takes the participants under their format 0 name. */
import { openSession as open } from "../event/session.ts";
import type { Session, SessionSpec } from "../event/session.ts";

interface Format0Spec extends Omit<SessionSpec, "participants"> {
  readonly cast: SessionSpec["participants"];
}

/** @deprecated Rename `cast` to `participants`. */
export function openSession(spec: Format0Spec): Session;
/**
 * The session that `spec` describes. Every participating device makes it from the same values.
 *
 * @throws ProtocolError `InvalidInput` for an unknown or repeated device, an empty family, or parameters that cannot be encoded
 */
export function openSession(spec: SessionSpec): Session;
export function openSession(spec: SessionSpec | Format0Spec): Session {
  return open("participants" in spec ? spec : { ...spec, participants: spec.cast });
}
