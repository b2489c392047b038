/** Validates the options of `connect` at run time, since JavaScript callers can pass anything. */
import type { Duration } from "../../dsl/model/duration.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { requireKeyless } from "../../runtime/session/keys/pin.ts";
import { requireAccountless } from "../../runtime/session/parties/requirements.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import type { OrphanHandlers } from "../../runtime/session/journal/orphan.ts";
import type { Progress } from "../../runtime/session/observe/progress.ts";
import type { Observer } from "../../runtime/session/observe/notices.ts";
import { requireParams } from "../../runtime/session/open/arguments.ts";
import { bindRoles, actionsForVersion } from "../../runtime/session/host/passed-actions.ts";
import { anySignal } from "../../runtime/time/signals.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { inSeconds } from "../wire/seconds.ts";
import { invalid } from "./errors.ts";
import { otherRoles } from "../wire/roles.ts";
import { requireAccountable } from "../wire/storage-choice.ts";
import { MAX_ROOM_NAME } from "../wire/web-frames.ts";
import { requireStreamActions } from "../../runtime/session/open/stream-undos.ts";

/** The options of `connect` as the caller passed them. `ConnectOptions` documents each. */
export interface GivenOptions extends OrphanHandlers {
  readonly url: string | URL;
  readonly role: string | readonly string[];
  readonly credential?: string | (() => unknown) | undefined;
  readonly room?: string | undefined;
  readonly folder?: string | false | undefined;
  readonly params?: unknown;
  readonly inputs?: unknown;
  readonly actions?: unknown;
  readonly signal?: AbortSignal;
  readonly handshakeTimeout?: number | Duration;
  readonly observe?: Observer;
  readonly time?: TimeSource;
}

/** The options of `connect` after validation and normalization. */
export interface ClientOptions extends GivenOptions {
  readonly url: string;
  /** Absent for a session in memory. */
  readonly folder: string | undefined;
  /** The client's roles, sorted. */
  readonly roles: string[];
  readonly signal: AbortSignal;
  readonly progress: Progress;
  /** A clock whose epochs are seconds. */
  readonly time: TimeSource;
}

const MAX_CREDENTIAL = 16_384;

/**
 * Validates and normalizes the options of `connect`. The returned `signal` also fires when `cancel`
 * does.
 */
export function checked(
  protocol: AnyProtocol,
  options: GivenOptions,
  cancel: AbortSignal,
): Omit<ClientOptions, "progress"> {
  if (![protocol, options].every(Boolean))
    throw invalid("an argument is missing", "Call connect(protocol, { url, role })");
  const { credential, room, folder: place, onOrphan, signal = cancel } = options;
  const folder = place === false ? undefined : place;
  const url = String(options.url).trim().replace(/^http/i, "ws").replace(/#.*/, "");
  const roles = [...new Set([options.role].flat())].toSorted();
  requireAccountless(protocol);
  requireKeyless(protocol, "connect");
  otherRoles(protocol, roles, room !== undefined);
  const bound = bindRoles(protocol.scripts, roles, actionsForVersion(protocol, options.actions));
  if (folder === undefined) requireNewSession(protocol, options);
  if (!/^wss?:/i.test(url) || !URL.canParse(url))
    throw invalid(
      "invalid server URL",
      "Pass a whole URL, such as wss://shop.example or location.origin",
    );
  if (typeof credential !== "function") requireText("credential", credential, 0, MAX_CREDENTIAL);
  requireText("room", room, 1, MAX_ROOM_NAME);
  requireText("folder", folder, 1, 4096);
  const earlier = folder === undefined ? earlierScripts(protocol, roles, options.actions) : [];
  requireAccountable([...bound, ...earlier], { option: "folder", place, onOrphan });
  const time = inSeconds(options.time ?? wallClock({ epochMs: 1000 }));
  return { ...options, url, folder, roles, time, signal: anySignal([cancel, signal]) };
}

/** Returns the roles' bound scripts in the earlier versions, which a room may still run. */
function earlierScripts(
  protocol: AnyProtocol,
  roles: readonly string[],
  actions: unknown,
): readonly Script[] {
  return (protocol.earlier ?? []).flatMap(({ scripts }) => {
    try {
      return bindRoles(scripts, roles, actionsForVersion({ ...protocol, scripts }, actions));
    } catch {
      // The client cannot play this version, so it has no side effect in it.
      return [];
    }
  });
}

/**
 * Validates the params and actions of a new session. A session resumed from a folder skips this,
 * because it must finish as it began.
 */
export function requireNewSession(
  protocol: AnyProtocol,
  { room, params, role, actions }: GivenOptions,
): void {
  requireStreamActions(protocol, [role].flat(), actions);
  if (room === undefined || params !== undefined) requireParams(protocol, params ?? {});
}

/**
 * Calls the user's `credential` function and validates its result.
 * @throws ProtocolError `InvalidInput` if the function throws, or returns no valid credential
 */
export async function freshCredential(get: () => unknown): Promise<string | undefined> {
  let credential: unknown;
  try {
    credential = (await get()) ?? undefined;
  } catch (error) {
    throw invalid("the credential function threw", "See this error's cause", error);
  }
  requireText("credential", credential, 0, MAX_CREDENTIAL);
  return credential;
}

function requireText(
  name: string,
  text: unknown,
  min: number,
  max: number,
): asserts text is string | undefined {
  if (text === undefined) return;
  if (typeof text !== "string" || text.length < min || text.length > max || /\p{Cs}/u.test(text))
    throw invalid(
      `invalid ${name}`,
      `Pass a string of ${min} to ${max} characters, without lone surrogates`,
    );
}
