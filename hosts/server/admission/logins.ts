/**
 * Calls the application's `authenticate` to identify a connection's user, and decides whether that
 * user may resume a session. A client's stored place in a session is its *seat*, and the seat's
 * *owner* is a hash of its user's id, or of the whole user if that has no id. An anonymous user,
 * such as `true`, has no owner.
 */
import type { IncomingMessage } from "node:http";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import { credentialHash } from "../../wire/credential.ts";
import { castOf } from "../../wire/opening.ts";
import { SERVER } from "../../wire/roles.ts";
import type { Frame } from "../../wire/web-frames.ts";
import * as refusals from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import type { ServiceContext } from "../options/context.ts";
import type { Seat } from "../state/manifest.ts";
import { COMPARABLE_USER, idFault, isPlainData, ownerTag, ownershipOf } from "../state/owner.ts";
import type { Ownership } from "../state/owner.ts";
import { warn } from "../../../runtime/warning.ts";
import { isStoredWithoutLogin, isStoredWithoutOwner } from "../store/migrations/seats.ts";

type Greeting = Frame<"hello" | "resume">;

/** The protocol, room and roles of the seat that a client asks for. */
export interface Place {
  readonly protocol: AnyProtocol;
  readonly room: string | undefined;
  readonly roles: readonly string[];
}

/** The seat (a client's stored place in a session) that a returning client claims to have had. */
export interface SeatClaim extends Place, Pick<Seat, "token" | "credential"> {
  /**
   * A tag computed from the seat's token and its owner by `ownerTag`. The client stores it too, so
   * that its user can be checked after the server has forgotten the session.
   */
  readonly tag: string;
}

/** The result of `authenticate`: the user, and the hash by which users are compared. */
export interface Login extends Ownership {
  /**
   * The party id for a new seat. A random id gives the session a new ledger id, so that no earlier
   * session's events can be replayed.
   */
  readonly id: string;
  readonly user: unknown;
}

const NO_ID = "the server cannot tell users apart reliably";
const NOT_COMPARABLE =
  "the server cannot compare such users, so one of them can take several seats";
const RETURN_ID = `Return ${COMPARABLE_USER}`;

export class Logins {
  readonly #context: ServiceContext;
  readonly #reportSeldom: (error: unknown) => void;
  /**
   * The latest login of each connection, with the credential, room and roles that it is for
   * (`question`). It is cached because a connection may ask for several sessions with a single-use
   * credential.
   */
  readonly #lastLogins = new WeakMap<IncomingMessage, { question: string; login: Login }>();
  /** The warnings about users without an id that have been issued, so that each appears once. */
  readonly #warned = new Set<string>();

  /** @param reportSeldom a rate-limited reporter, for the errors of clients that keep retrying */
  constructor(context: ServiceContext, reportSeldom: (error: unknown) => void) {
    this.#context = context;
    this.#reportSeldom = reportSeldom;
  }

  /**
   * Authenticates the user of a new seat. If the user has no id, it warns where users must be told
   * apart: in a room, or under `limits.sessionsPerUser`. With `reauthenticate`, it refuses a user
   * that has no owner. The user `true`, which admits everyone, is exempt from both.
   */
  async authenticateNew(
    request: IncomingMessage,
    hello: Frame<"hello">,
    place: Place,
  ): Promise<Login | Refusal> {
    const { settings, limits, reporter } = this.#context;
    const login = await this.#authenticate(request, hello, place, (error) => reporter.error(error));
    if ("code" in login || login.hasId || login.user === true) return login;
    if (settings.reauthenticate === true && login.owner === undefined) {
      const what = withCause(NO_ID, login);
      reporter.error(new ProtocolError({ code: "InvalidInput", what, todo: RETURN_ID }));
      return refusals.USER_WITHOUT_ID;
    }
    if (limits.sessionsPerUser === Infinity && place.room === undefined) return login;
    this.#warnOfMissingId(login);
    // Report a user that cannot be compared only if there is no store. With one, that user is
    // refused later with a more specific error.
    if (login.owner === undefined && settings.store === undefined && !isPlainData(login.user))
      this.#reportIncomparable(login);
    return login;
  }

  /**
   * Returns true if a returning client must be authenticated again. Its session token is normally
   * enough. It is not if the `reauthenticate` option is set, or the client comes with another
   * credential than its seat has recorded. If either credential is missing, the server believes the
   * client about whether its login has changed.
   */
  mustReauthenticate(frame: Greeting, { credential }: SeatClaim): boolean {
    if (this.#context.settings.reauthenticate === true) return true;
    if (credential === credentialHash(frame)) return false;
    const hasBothCredentials = credential !== undefined && frame.credential !== undefined;
    return hasBothCredentials || !claimsSameLogin(frame);
  }

  /**
   * Authenticates a returning client, and returns a refusal unless the seat is this user's. No such
   * refusal ends the session.
   */
  async reauthenticate(
    request: IncomingMessage,
    frame: Greeting,
    claim: SeatClaim,
  ): Promise<Refusal | undefined> {
    const login = await this.#authenticate(request, frame, claim, this.#reportSeldom);
    if (login === refusals.UNKNOWN_USER) return refusals.LOGIN_ENDED;
    if ("code" in login) return { ...login, isTemporary: true };
    if (!login.hasId) this.#warnOfMissingId(login);
    const owner = isStoredWithoutOwner(claim, login.user) ? undefined : login.owner;
    const isOwner = ownerTag(claim.token, owner) === claim.tag;
    // Anonymous users can be told apart only by their credentials.
    const hasSameCredential =
      isStoredWithoutLogin(claim, frame) ||
      claimsSameLogin(frame) ||
      claim.credential === credentialHash(frame);
    return isOwner && (owner !== undefined || hasSameCredential) ? undefined : refusals.OTHER_USER;
  }

  /**
   * Calls `authenticate`, unless this connection has just been authenticated for the same
   * credential, room and roles.
   */
  async #authenticate(
    request: IncomingMessage,
    { credential }: Greeting,
    { protocol, room, roles }: Place,
    report: (error: unknown) => void,
  ): Promise<Login | Refusal> {
    const { roles: configuredRoles, settings } = this.#context;
    // An existing seat keeps its roles, even if the server has since been configured to play them.
    const serverRoles = configuredRoles.filter((role) => !roles.includes(role));
    const clientRoles = Object.keys(protocol.roles).filter((role) => !serverRoles.includes(role));
    const seatRoles = clientRoles.filter((role) => room === undefined || roles.includes(role));
    // In a room the client chooses its roles, so call `authenticate` for each of them. Otherwise
    // one call, with the first role, covers them all.
    const rolesToAuthenticate =
      room !== undefined && seatRoles.length > 0 ? seatRoles : clientRoles.slice(0, 1);
    const question = JSON.stringify([credential, room, seatRoles]);
    const earlier = this.#lastLogins.get(request);
    if (earlier?.question === question) return earlier.login;
    const id = `client-${toHex(random(12))}`;
    const participants = castOf(protocol, [
      { id: SERVER, roles: serverRoles },
      { id, roles: seatRoles },
    ]);
    const users: unknown[] = [];
    try {
      for (const role of rolesToAuthenticate)
        if (users.every(Boolean))
          users.push(
            await settings.authenticate?.(
              loggable({ credential, request, participants, role, room }),
            ),
          );
    } catch (error) {
      report(error);
      return refusals.AUTHENTICATE_THREW;
    }
    if (!users.every(Boolean)) return refusals.UNKNOWN_USER;
    const login = { id, user: users[0], ...ownershipOf(users[0]) };
    this.#lastLogins.set(request, { question, login });
    return login;
  }

  #reportIncomparable(login: Login): void {
    if (this.#warned.has(NOT_COMPARABLE)) return;
    this.#warned.add(NOT_COMPARABLE);
    this.#context.reporter.error(
      new ProtocolError({
        code: "InvalidInput",
        what: withCause(NOT_COMPARABLE, login),
        todo: RETURN_ID,
      }),
    );
  }

  #warnOfMissingId(login: Login): void {
    if (this.#warned.has(NO_ID)) return;
    this.#warned.add(NO_ID);
    warn(
      `${this.#context.served.name}: ${withCause(NO_ID, login)}. Resuming after a new login, seats in rooms and limits.sessionsPerUser depend on it. ${RETURN_ID}.`,
      { code: "AURA_USER_WITHOUT_ID" },
    );
  }
}

function withCause(problem: string, { user }: Login): string {
  const fault = idFault(user);
  return `${problem}: authenticate returned one ${fault === undefined ? "without an id" : `that ${fault}`}`;
}

/**
 * Returns true if a resuming client says that its login is unchanged. It says so if it is only
 * reconnecting, if the server has accepted its credential for this session before, or if it has no
 * credential and relies on its session token.
 */
function claimsSameLogin(frame: Greeting): boolean {
  return frame.type === "resume" && frame.login.isKnown;
}
