/** Checks the options of `serve`, and fills in their defaults. */
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { requireOnFailure } from "../../../runtime/session/host/stall.ts";
import { requireKeyless } from "../../../runtime/session/keys/pin.ts";
import { requireAccountless } from "../../../runtime/session/parties/requirements.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { requireCode } from "../../../runtime/session/host/passed-actions.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import { epochsOf, epochsOfDuration } from "../../../runtime/time/durations.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { requirePositive } from "../../wire/limit.ts";
import { inSeconds } from "../../wire/seconds.ts";
import { requireAccessRules, requireCheckedPrompts } from "./check-access.ts";
import { requireAccountable, requireStorage } from "../../wire/storage-choice.ts";
import type { StorageChoice } from "../../wire/storage-choice.ts";
import { DEFAULT_RETENTION_SECONDS } from "./context.ts";
import { Origins } from "./origins.ts";
import { Reporter } from "./reporter.ts";
import { otherRoles } from "../../wire/roles.ts";
import { askedSteps, promptedSteps } from "./asked-steps.ts";
import { orderClock } from "../state/lists.ts";
import { sizesOf } from "../state/room-sizes.ts";
import type { GivenSettings, Settings } from "./serve-options.ts";
import { mayHaveEffects, servedScripts } from "./served-scripts.ts";
import type { ServiceContext } from "./context.ts";
import { requireHttpServer } from "../http/upgrades.ts";
import { undeclaredUndoIn } from "../../../runtime/session/open/stream-undos.ts";

/**
 * The shortest allowed lease. A lease is renewed after a third of its time, on a clock that counts
 * whole seconds.
 */
const MIN_LEASE_SECONDS = 2;
/**
 * How long an idle session stays cached. This bounds how long its secrets stay in memory, its
 * tracing spans stay open and the result of `actions` is reused.
 */
const CACHE_SECONDS = 60;
const KEY_DESCRIPTION = 'a Uint8Array of 32 secret bytes, such as Buffer.from(hex, "hex")';

/**
 * Validates the options of `serve`, and builds the context that its sessions share.
 * @throws ProtocolError `InvalidInput` for an invalid option, or a protocol that needs an account
 */
export function contextOf(served: AnyProtocol, options: GivenSettings): ServiceContext {
  const given = { ...options, store: options.store === false ? undefined : options.store };
  const settings = isRoleless(given) ? withoutRole(given) : given;
  const roles = [settings.role].flat();
  const boundScripts = new Map<AnyProtocol, readonly Script[]>();
  for (const version of versionsOf(served)) {
    requireAccountless(version);
    requireKeyless(version, "serve");
    // Call `otherRoles` only for its check, which throws if `role` is not a role of this version.
    if (!isRoleless(given)) otherRoles(version, settings.role, true);
    boundScripts.set(version, servedScripts({ ...served, scripts: version.scripts }, settings));
    boundScripts.get(version)?.forEach(requireCode);
  }
  const clientRoles = Object.keys(served.roles).filter((role) => !roles.includes(role));
  requireClientOptions(settings, clientRoles);
  requireAccessRules(served, roles, settings);
  // An earlier version cannot be changed, and must finish its sessions.
  requireCheckedPrompts(boundScripts.get(served) ?? []);
  const undeclaredUndo = undeclaredUndoIn(boundScripts.get(served) ?? []);
  if (undeclaredUndo !== undefined && settings.store === undefined) throw undeclaredUndo;
  requireOnFailure(settings.onFailure, "store", settings.store !== undefined);
  if (settings.onPrompt !== undefined && typeof settings.onPrompt !== "function")
    throw invalid("onPrompt", "a function");
  requirePathAndName(settings);
  requireKeys(settings);
  if (settings.families !== undefined && typeof settings.families !== "function")
    sizesOf(served, clientRoles, settings.families);
  const time = inSeconds(settings.time ?? wallClock({ epochMs: 1000 }));
  const seconds = durationsInSeconds(settings, time);
  const limits = resolveLimits(settings);
  const storage = checkedStorage([...boundScripts.values()].flat(), options);
  const effects = new Map<AnyProtocol, boolean>();
  return {
    settings,
    served,
    roles,
    time,
    reporter: new Reporter(settings),
    storage,
    origins: new Origins(settings.origins),
    undeclaredUndo,
    limits,
    seconds,
    hasEffects: (version) =>
      getOrMake(effects, version, () =>
        mayHaveEffects({ ...served, scripts: version.scripts }, settings),
      ),
    // With an `actions` object, the bound script shows exactly which steps are prompts. A function
    // supplies the actions per session, so list every step that may be one.
    askedOf: (version, role) => {
      const own = boundScripts.get(version)?.find((each) => each.role === role);
      if (own !== undefined && typeof settings.actions !== "function") return promptedSteps(own);
      const script = version.scripts[role];
      return script === undefined ? [] : [...askedSteps(script).keys()];
    },
    availability: { since: time.epoch() },
    nextOrder: orderClock(time),
  };
}

/** Checks the option `store` against the side effects of the server's scripts in all versions. */
function checkedStorage(scripts: readonly Script[], options: GivenSettings): StorageChoice {
  const { store: place, save, onOrphan, actions } = options;
  const choice = { option: "store", place, save, onOrphan } as const;
  // The result of an `actions` function may add an `undo`, and is checked for each session.
  if (typeof actions === "function") requireStorage(scripts, choice);
  else requireAccountable(scripts, choice);
  return choice;
}

function requirePathAndName(settings: Settings): void {
  const path: unknown = settings.path ?? "/";
  if (typeof path !== "string" || !path.startsWith("/"))
    throw invalid("path", "a path that starts with /");
  if (typeof (settings.name ?? "") !== "string") throw invalid("name", "a string");
}

function requireKeys({ secretKey, previousKeys }: Settings): void {
  const previous: unknown = previousKeys ?? [];
  if (!Array.isArray(previous))
    throw invalid("previousKeys", `an array of keys, each ${KEY_DESCRIPTION}`);
  if (previousKeys && !secretKey)
    throw invalid(
      "secretKey",
      `${KEY_DESCRIPTION}. With previousKeys, the store's own key is not used`,
    );
  if (!isKey(secretKey ?? new Uint8Array(32))) throw invalid("secretKey", KEY_DESCRIPTION);
  const bad = previous.findIndex((key) => !isKey(key));
  if (bad >= 0) throw invalid(`previousKeys[${bad}]`, KEY_DESCRIPTION);
}

function isKey(key: unknown): boolean {
  return isBytes(key) && key.length === 32;
}

/**
 * Checks the options `server` and `authenticate`, which are required if clients play a role. With
 * `invitedOnly` and a store they are optional, since clients may connect to another process. A
 * `server` without `authenticate` is tolerated if clients play no role.
 */
function requireClientOptions(settings: Settings, clientRoles: readonly string[]): void {
  const { server, authenticate, invitedOnly, store } = settings;
  for (const name of ["reauthenticate", "invitedOnly"] as const)
    if (typeof (settings[name] ?? false) !== "boolean") throw invalid(name, "true or false");
  const mustAcceptClients = clientRoles.length > 0 && (invitedOnly !== true || store === undefined);
  if (!mustAcceptClients && (server === undefined || (!authenticate && clientRoles.length === 0)))
    return;
  if ((server ?? authenticate) === undefined)
    throw new ProtocolError({
      code: "InvalidInput",
      what: `nobody can play ${clientRoles.join(" and ")}`,
      todo: "List every role in the option role, or pass server and authenticate for the clients",
    });
  if (typeof authenticate !== "function")
    throw invalid(
      "authenticate",
      "a function that returns the user, or () => true to admit everyone",
    );
  requireHttpServer(server);
}

/**
 * Returns true if the options give the server no role, so that it only connects its clients and
 * keeps their ledger.
 * @throws ProtocolError `InvalidInput` if `role` is missing or empty although `save`, `actions` or
 * `inputs` is passed, which only a role can use
 */
function isRoleless({ role, save, actions, inputs }: Partial<Settings>): boolean {
  if ([role ?? []].flat().length > 0) return false;
  const hasActions = typeof actions === "function" || Object.keys(actions ?? {}).length > 0;
  // Tolerate `inputs` beside an explicit `role: []`, because the types require it for a
  // choreography that has inputs.
  const hasInputs = inputs !== undefined && role === undefined;
  if (save === undefined && !hasInputs && !hasActions) return true;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the server plays no role, so it has no use for actions, inputs or save",
    todo: "Pass its role, or remove them. Without a role, onReceipt tells how a session ended",
  });
}

function withoutRole(settings: Settings): Settings {
  return { ...settings, role: [] };
}

function resolveLimits({ limits: given, store }: Settings): ServiceContext["limits"] {
  const {
    handshakes = 256,
    sessions = store === undefined ? 1000 : 100_000,
    sessionsPerUser = store === undefined ? Infinity : 100,
    sessionBytes = 4 * 1024 * 1024,
    wakesPerSecond = 50,
    cachedSessions = 500,
    cachedBytes = 32 * 1024 * 1024,
  } = given ?? {};
  const limits = { handshakes, sessions, sessionsPerUser, sessionBytes, wakesPerSecond };
  for (const [name, limit] of Object.entries(limits)) requirePositive(`limits.${name}`, limit);
  const cache = { cachedSessions, cachedBytes };
  for (const [name, limit] of Object.entries(cache))
    // A limit of 0 disables the cache.
    if (limit !== 0) requirePositive(`limits.${name}`, limit);
  return { ...limits, ...cache };
}

function durationsInSeconds(settings: Settings, time: TimeSource): ServiceContext["seconds"] {
  const { handshakeTimeout = 10, closeTimeout = 10, lease = 10 } = settings;
  const { retention = `${DEFAULT_RETENTION_SECONDS}s`, roomTimeout = "1h" } = settings;
  const closesImmediately = closeTimeout === 0 || closeTimeout === "0s";
  return {
    cache: CACHE_SECONDS,
    close: closesImmediately ? 0 : epochsOf("closeTimeout", closeTimeout, time),
    handshake: epochsOf("handshakeTimeout", handshakeTimeout, time),
    lease: epochsOf("lease", lease, time, { min: MIN_LEASE_SECONDS }),
    retention: epochsOfDuration("retention", retention, time),
    room: epochsOf("roomTimeout", roomTimeout, time),
  };
}

function invalid(option: string, expected: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `the option ${option} is missing or invalid`,
    todo: `Pass ${expected}`,
  });
}
