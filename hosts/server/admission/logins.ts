/**
 * Calls the application's `authenticate` to identify a connection's user, and `mayPlay` to check
 * its roles, and decides whether that user may resume a session. A client's stored place in a
 * session is its *seat*, and the seat's *owner* is a hash of its user's id. The anonymous user
 * `true` has no owner.
 */
import type { IncomingMessage } from "node:http";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { INSPECT, loggable } from "../../../runtime/value/loggable.ts";
import { credentialHash } from "../../wire/credential.ts";
import { castOf } from "../../wire/opening.ts";
import { SERVER } from "../../wire/roles.ts";
import type { Frame } from "../../wire/web-frames.ts";
import * as refusals from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import type { ServiceContext } from "../options/context.ts";
import type { Seat } from "../state/manifest.ts";
import { COMPARABLE_USER, ownerTag, ownershipOf } from "../state/owner.ts";
import { loginFault } from "../state/user-fault.ts";
import {
  isStoredWithoutLogin,
  isStoredWithoutOwner,
  userWithoutId,
} from "../store/migrations/seats.ts";

type Greeting = Frame<"hello" | "resume">;

/** The protocol, room and roles of the seat that a client asks for. */
export interface Place {
  readonly protocol: AnyProtocol;
  readonly room: string | undefined;
  readonly roles: readonly string[];
}

/** The seat (a client's stored place in a session) that a returning client claims to have had. */
export interface SeatClaim
  extends Place, Pick<Seat, "token" | "credential" | "user" | "needsMayPlay"> {
  /**
   * A tag computed from the seat's token and its owner by `ownerTag`. The client stores it too, so
   * that its user can be checked after the server has forgotten the session.
   */
  readonly tag: string;
}

/** The result of `authenticate`: the user, and the hash by which users are compared. */
export interface Login {
  /**
   * The party id for a new seat. A random id gives the session a new ledger id, so that no earlier
   * session's events can be replayed.
   */
  readonly id: string;
  readonly user: unknown;
  readonly owner: string | undefined;
}

export class Logins {
  readonly #context: ServiceContext;
  readonly #reportSeldom: (error: unknown) => void;
  /**
   * The latest login of each connection, with the credential, room and roles that it is for
   * (`question`). It is cached because a connection may ask for several sessions with a single-use
   * credential.
   */
  readonly #lastLogins = new WeakMap<IncomingMessage, { question: string; login: Login }>();

  /** @param reportSeldom a rate-limited reporter, for the errors of clients that keep retrying */
  constructor(context: ServiceContext, reportSeldom: (error: unknown) => void) {
    this.#context = context;
    this.#reportSeldom = reportSeldom;
  }

  /** Authenticates the user of a new seat. */
  async authenticateNew(
    request: IncomingMessage,
    hello: Frame<"hello">,
    place: Place,
  ): Promise<Login | Refusal> {
    const { reporter } = this.#context;
    const login = await this.#authenticate(request, hello, place, (error) => reporter.error(error));
    return "code" in login ? login : (this.#refuseNonUser(login) ?? login);
  }

  /** Asks `mayPlay` about each role, and returns a refusal unless it allows them all. */
  async checkRoles(
    user: unknown,
    { room, roles }: Pick<Place, "room" | "roles">,
  ): Promise<Refusal | undefined> {
    const { settings } = this.#context;
    if (settings.mayPlay === undefined) return undefined;
    try {
      for (const role of roles) {
        // Untyped code may return a truthy value that means no, such as an empty list of grants.
        const answer: unknown = await settings.mayPlay(loggable({ user, role, room }));
        if (answer !== true) return refusals.roleDenied(role);
      }
      return undefined;
    } catch (error) {
      this.#reportSeldom(error);
      return refusals.MAY_PLAY_THREW;
    }
  }

  /**
   * Returns true if a returning client must be authenticated again. With `reauthenticate: false`,
   * its session token is enough, unless it comes with another credential than its seat has
   * recorded. If either credential is missing, the server believes the client about whether its
   * login has changed.
   */
  mustReauthenticate(frame: Greeting, { credential }: SeatClaim): boolean {
    if (this.#context.settings.reauthenticate !== false) return true;
    if (credential === credentialHash(frame)) return false;
    const hasBothCredentials = credential !== undefined && frame.credential !== undefined;
    return hasBothCredentials || !claimsSameLogin(frame);
  }

  /**
   * Authenticates a returning client, and returns a refusal unless the seat is this user's, who may
   * still play its roles. No such refusal ends the session.
   */
  async reauthenticate(
    request: IncomingMessage,
    frame: Greeting,
    claim: SeatClaim,
  ): Promise<Refusal | undefined> {
    const login = await this.#authenticate(request, frame, claim, this.#reportSeldom);
    if (login === refusals.UNKNOWN_USER) return refusals.LOGIN_ENDED;
    if ("code" in login) return { ...login, isTemporary: true };
    const earlier = userWithoutId(claim);
    const nonUser =
      earlier?.resembles(login.user) === true ? undefined : this.#refuseNonUser(login);
    if (nonUser !== undefined) return refusals.denied(nonUser);
    const isOwn = isSeatOf(login, claim, frame) || earlier?.isSame(login.user, frame) === true;
    if (!isOwn) return refusals.OTHER_USER;
    const refusal =
      claim.needsMayPlay === true ? await this.checkRoles(login.user, claim) : undefined;
    if (refusal === refusals.MAY_PLAY_THREW) return { ...refusal, isTemporary: true };
    return refusal && refusals.denied(refusal);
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
    const question = JSON.stringify([credential, room, seatRoles]);
    const earlier = this.#lastLogins.get(request);
    if (earlier?.question === question) return earlier.login;
    const id = `client-${toHex(random(12))}`;
    const participants = castOf(protocol, [
      { id: SERVER, roles: serverRoles },
      { id, roles: seatRoles },
    ]);
    const fields = { credential, request, participants, room };
    // The log shows `fields`, so that printing the argument does not read its `role`.
    const client = Object.defineProperty({ ...fields }, INSPECT, { value: () => loggable(fields) });
    const requireRoleUnread = guardRole(client, seatRoles);
    let user: unknown;
    try {
      user = await settings.authenticate?.(client);
      requireRoleUnread();
    } catch (error) {
      report(error);
      return refusals.AUTHENTICATE_THREW;
    }
    const isTruthy = Boolean(user);
    if (!isTruthy) return refusals.UNKNOWN_USER;
    const login = { id, user, owner: ownershipOf(user).owner };
    this.#lastLogins.set(request, { question, login });
    return login;
  }

  /** Returns a refusal, and tells the operator why, if `authenticate` has returned no user. */
  #refuseNonUser({ user }: Login): Refusal | undefined {
    const fault = loginFault(user);
    if (fault === undefined) return undefined;
    this.#reportSeldom(
      new ProtocolError({
        code: "InvalidInput",
        what: `a client was refused, because authenticate returned a value that ${fault}`,
        todo: `Return false to refuse a client. To admit it, return ${COMPARABLE_USER}, as in { ...user, id }`,
      }),
    );
    return refusals.USER_WITHOUT_ID;
  }
}

/** Returns true if the login is that of the seat's user. */
function isSeatOf(login: Login, claim: SeatClaim, frame: Greeting): boolean {
  const { token, tag, credential } = claim;
  const owner = isStoredWithoutOwner(claim, login.user) ? undefined : login.owner;
  const hasSameCredential = credential === credentialHash(frame);
  // A seat without an owner can be told from others only by its credential.
  if (tag === ownerTag(token) && hasSameCredential && frame.credential !== undefined) return true;
  if (tag !== ownerTag(token, owner)) return false;
  return (
    owner !== undefined ||
    hasSameCredential ||
    isStoredWithoutLogin(claim, frame) ||
    claimsSameLogin(frame)
  );
}

/**
 * Keeps untyped code from testing `role` in `authenticate` and passing on `undefined`. One call can
 * judge only one role, so with several, reading it throws. The returned function throws again, in
 * case the application has caught that error.
 */
function guardRole(client: object, roles: readonly string[]): () => void {
  let isMisread = false;
  const requireUnread = (): void => {
    if (!isMisread) return;
    throw new ProtocolError({
      code: "InvalidInput",
      what: "authenticate reads role, but is called only once for a client with several roles",
      todo: "Check roles in mayPlay: ({ user, role, room }) => …, and take only the fields that you need from authenticate's argument",
    });
  };
  const get = (): string | undefined => {
    isMisread = roles.length > 1;
    requireUnread();
    return roles[0];
  };
  Object.defineProperty(client, "role", { get, enumerable: true });
  return requireUnread;
}

/**
 * Returns true if a resuming client says that its login is unchanged. It says so if it is only
 * reconnecting, if the server has accepted its credential for this session before, or if it has no
 * credential and relies on its session token.
 */
function claimsSameLogin(frame: Greeting): boolean {
  return frame.type === "resume" && frame.login.isKnown;
}
