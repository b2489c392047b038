/** The client's side of a session with a server. It needs no account, relay or storage. */
import type { Awaitable } from "../../../dsl/action.ts";
import type { Duration } from "../../../dsl/duration.ts";
import type { OfRoles, Passing } from "../../../dsl/passing.ts";
import type { GivenParams, OnlyFor, Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { requireParams } from "../../../runtime/session/open/arguments.ts";
import { bindRoles, ownActions } from "../../../runtime/session/open/passed-actions.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import type { Observer } from "../../../runtime/session/observe/notices.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { requireAccountless } from "../../../runtime/parties/requirements.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { finalError, invalid } from "./client-errors.ts";
import { ClientSession } from "./client-session.ts";
import type { ClientSessionOptions } from "./client-session.ts";
import { otherRoles } from "./roles.ts";
import type { Playing, RolesOf } from "./roles.ts";

interface ClientSettings<Who> {
  /** The server's URL: `wss://` or `https://`. `ws://` and `http://` are not encrypted. */
  readonly url: string | URL;
  /** The role or roles that the client plays. The server plays the rest. */
  readonly role: RolesOf<Who>;
  /** Passed to the server's `authenticate`. It is not written to the ledger. */
  readonly credential?: string | undefined;
  /** Cancels the session. */
  readonly signal?: AbortSignal;
  /** How long the server has to admit this client: a duration, or seconds. Defaults to `"60s"`. */
  readonly handshakeTimeout?: number | Duration;
  /** Receives each of the client's actions whose answer is in no result. Without it, those of `once` steps are logged. */
  readonly onOrphan?: (orphan: Orphan) => Awaitable<void>;
  /** Receives each step of the session, without payloads. */
  readonly observe?: Observer;
  /** Defaults to the wall clock. */
  readonly time?: TimeSource;
}

/** Options of `connect`. */
export type ConnectOptions<Params, Who, Inputs, Actions = unknown> = ClientSettings<Who> &
  Passing<Actions> &
  (object extends Params
    ? {
        /** The session's public parameters. */
        readonly params?: Params;
      }
    : {
        /** The session's public parameters. */
        readonly params: Params;
      }) &
  (unknown extends Inputs
    ? { readonly inputs?: undefined }
    : {
        /** The client's private inputs, which its actions read as `device`. */
        readonly inputs: Inputs;
      });

/** A session that `connect` has started. */
export interface ClientRun<Result> {
  /** The session's result. It resolves once the server has completed its role too. */
  readonly result: Promise<Result>;
  /** Aborts the session. The server can read the reason. */
  readonly cancel: (reason?: string) => void;
  /** The signed record of the session, once both sides have ended. */
  readonly receipt: () => Promise<Receipt>;
}

const MAX_CREDENTIAL = 16_384;

type Given = Omit<ClientSessionOptions, "url" | "signal"> & {
  readonly url: string | URL;
  readonly signal?: AbortSignal;
};

/**
 * Runs one session against a server that calls `serve`. It never throws: for an invalid option, or a protocol that needs
 * an account, `result` rejects with `InvalidInput`.
 */
export function connect<
  Params,
  Who extends Participants,
  Inputs,
  Result,
  Input = unknown,
  Actions = unknown,
  Own extends string = string,
  Role extends Own = Own,
>(
  protocol: Protocol<Params, Who, Inputs, Result, Input, Actions> & OnlyFor<Own>,
  options: NoInfer<
    ConnectOptions<GivenParams<Params, Input>, Who, Inputs, OfRoles<Actions, Role>>
  > &
    Playing<Role>,
): ClientRun<Result>;
export function connect(protocol: AnyProtocol, options: Given): ClientRun<unknown> {
  const cancelling = new AbortController();
  let session: ClientSession | undefined;
  let result: Promise<unknown>;
  try {
    session = new ClientSession(protocol, checked(protocol, options, cancelling.signal));
    result = session.run();
  } catch (error) {
    result = Promise.reject(finalError(error, false));
  }
  result.catch(() => undefined);
  return {
    result,
    cancel: (reason) => cancelling.abort(reason),
    receipt: async () => {
      const failure = await result.catch((error: unknown) => error);
      const receipt = await session?.receipt();
      if (receipt === undefined) throw failure;
      return receipt;
    },
  };
}

function checked(protocol: AnyProtocol, options: Given, cancel: AbortSignal): ClientSessionOptions {
  if (![protocol, options].every(Boolean))
    throw invalid("an argument is missing", "Call connect(protocol, { url, role })");
  const { credential = "", signal = cancel } = options;
  const url = String(options.url).trim().replace(/^http/i, "ws").replace(/#.*/, "");
  requireAccountless(protocol);
  otherRoles(protocol, options.role);
  const actions = ownActions(protocol, options.actions);
  bindRoles(protocol.scripts, [options.role].flat(), actions);
  requireParams(protocol, options.params ?? {});
  if (!/^wss?:/i.test(url) || !URL.canParse(url))
    throw invalid(
      "invalid server URL",
      "Pass a whole URL, such as wss://shop.example or location.origin",
    );
  if (
    typeof credential !== "string" ||
    credential.length > MAX_CREDENTIAL ||
    /\p{Cs}/u.test(credential)
  )
    throw invalid(
      "invalid credential",
      `Pass a string of at most ${MAX_CREDENTIAL} characters, without lone surrogates`,
    );
  return { ...options, actions, url, signal: AbortSignal.any([cancel, signal]) };
}
