/**
 * The exported `openSession` and `childSession`. They also accept the participants as `cast`, the
 * field's name in the earliest releases (format 0).
 */
import { childSession as call } from "../origin/child-session.ts";
import { openSession as open } from "../origin/new-session.ts";
import type { Calling } from "../origin/child-session.ts";
import type { Session } from "../event/session.ts";
import type { SessionSpec } from "../origin/new-session.ts";

interface Format0Spec extends Omit<SessionSpec, "participants"> {
  readonly cast: SessionSpec["participants"];
}

interface Format0Calling extends Omit<Calling, "roles"> {
  readonly cast: Calling["roles"];
}

type Format0Session = Session & { readonly cast: Session["participants"] };

function withCast(session: Session): Format0Session {
  return Object.freeze({ ...session, cast: session.participants });
}

/** @deprecated Rename `cast` to `participants`. @tier internal */
export function openSession(spec: Format0Spec): Format0Session;
/**
 * The session that `spec` describes. Every participating device makes it from the same values.
 *
 * @throws ProtocolError `InvalidInput` for an unknown or repeated device, an empty family, or parameters that cannot be encoded
 * @tier internal
 */
export function openSession(spec: SessionSpec): Session;
export function openSession(spec: SessionSpec | Format0Spec): Session {
  return "participants" in spec ? open(spec) : withCast(open({ ...spec, participants: spec.cast }));
}

/** @deprecated Rename `cast` to `roles`. @tier internal */
export function childSession(parent: Session, calling: Format0Calling): Format0Session;
/**
 * The session of a nested choreography: one for each iteration of each step that calls it.
 *
 * @throws ProtocolError `InvalidState` if nobody plays a role, or a family plays a single-device role
 * @tier internal
 */
export function childSession(parent: Session, calling: Calling): Session;
export function childSession(parent: Session, calling: Calling | Format0Calling): Session {
  return "roles" in calling
    ? call(parent, calling)
    : withCast(call(parent, { ...calling, roles: calling.cast }));
}
