/**
 * Derives the sessions of a loop's segments. A stream, or a bounded loop with checkpoints, runs in
 * segments with a fixed number of iterations, so that old ones can be dropped. Segment 0 runs in
 * the session where the loop begins, and each later one is nested in that session.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Stream } from "../../../dsl/projection/script.ts";
import { encodeOrigin, plaintextOf, secretOf } from "../../event/origin-keys.ts";
import { idOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { decode } from "../../value/cbor.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { calleesOf } from "./callees.ts";
import type { RoleEnv } from "./role-env.ts";

/** The signed fields of a session's origin that a segment copies, or that link it to its caller. */
interface OriginFields {
  readonly params: unknown;
  /**
   * The devices that play each role: the session's `participants`, under their name on the wire.
   */
  readonly cast: unknown;
  /** The id of the calling session. Absent in a top-level session. */
  readonly parent?: string;
  /** The label of the call, or of the loop for a segment. */
  readonly label?: string;
}

/**
 * Derives the session of the segment with this index. Every device derives the same id, without a
 * message. The segment inherits the settings of `base`, except its expiry.
 * @param base the session in which the stream begins
 */
export function segmentOf(base: Session, stream: Stream, index: number): Session {
  const { loop, roles: all, optional = [], isBounded } = stream;
  // The roles whose ends decide the segment's outcome, all roles that take part, and in a bounded
  // loop those that are never left behind.
  const roles = [all.filter((role) => !optional.includes(role)), all, ...(isBounded ? [all] : [])];
  const { expires: _, ...inherited } = base;
  const { id: parent, protocol, digest, groupKey } = base;
  const { cast, ...stored } = decodeOrigin(base);
  const { params } = plaintextOf(base.origin) ?? stored;
  const call = { parent, label: loop, iteration: index, protocol, digest, params, cast };
  const fields = { ...call, ...present({ groupKey }), segment: roles };
  const origin = encodeOrigin("called", fields, secretOf(base.origin));
  const segment = { of: parent, loop, index, roles };
  return Object.freeze({ ...inherited, id: idOf(origin), origin, segment });
}

/** A segment of a bounded loop, other than the first. */
export interface LaterSegment {
  readonly session: Session;
  readonly loop: string;
  /** The loop's iteration at which the segment begins. */
  readonly firstTurn: number;
}

/**
 * Returns the later segments of a session's bounded loop that the ledger still has, oldest first. A
 * session runs at most one such loop.
 */
export function laterSegments({
  ledger,
  session,
  scripts,
}: Pick<RoleEnv, "ledger" | "session" | "scripts">): readonly LaterSegment[] {
  if (session.segment !== undefined) return [];
  const streams = Object.values(scripts).flatMap((script) => script.streams ?? []);
  const loops = new Map(streams.flatMap((each) => (each.isBounded ? [[each.loop, each]] : [])));
  // The scope of an ended call has the call's id, but its caller's origin.
  const base = loops.size > 0 && "state" in ledger ? sessionOn(ledger, session.id) : undefined;
  if (base === undefined) return [];
  return [...loops.values()]
    .flatMap((stream) =>
      calleesOf(ledger, base.id, stream.loop)
        // Any participant can open a session that claims to be a segment.
        .filter((each) => each.session.id === segmentOf(base, stream, each.iteration).id)
        .map((each) => ({
          session: each.session,
          loop: stream.loop,
          firstTurn: each.iteration * stream.length,
        })),
    )
    .toSorted((a, b) => a.firstTurn - b.firstTurn);
}

/**
 * Returns the index of the segment that the session `id` belongs to, either as the segment itself
 * or as a call inside it. Returns 0 if the ledger has dropped the session, and `undefined` if it is
 * outside the stream.
 * @param env the role in which the stream begins
 */
export function segmentAround(env: RoleEnv, stream: Stream, id: string): number | undefined {
  const session = sessionOn(env.ledger, id);
  if (session === undefined) return 0;
  const { parent, label = "" } = decodeOrigin(session);
  // Climb to the session that is nested directly in the one where the stream begins.
  if (parent !== env.session.id)
    return parent === undefined ? parent : segmentAround(env, stream, parent);
  if (session.segment?.loop === stream.loop) return session.segment.index;
  // A call from one of the stream's steps belongs to segment 0, which has no session of its own.
  return stream.steps.includes(label.split(".", 1)[0] ?? "") ? 0 : undefined;
}

function decodeOrigin(session: Session): OriginFields;
// An unchecked cast, which is safe because every session's origin was made here or validated.
function decodeOrigin({ origin: { bytes } }: Session): unknown {
  return decode(bytes, { maxBytes: bytes.length, maxDepth: 64 });
}
