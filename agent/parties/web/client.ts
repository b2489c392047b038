/** The client's side of a session with a server. It needs no account, relay or storage. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { GivenParams, Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { requireParams } from "../../../runtime/session/open/arguments.ts";
import type { Observer } from "../../../runtime/session/observe/notices.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { requireAccountless } from "../../../runtime/parties/requirements.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { ClientSession } from "./client-session.ts";
import type { ClientSessionOptions } from "./client-session.ts";
import { otherRoles } from "./roles.ts";
import type { RolesOf } from "./roles.ts";

/** Options of `connect`. */
export type ConnectOptions<Params, Who, Inputs> = {
  /** The server's URL: `wss://` or `https://`. `ws://` and `http://` are not encrypted. */
  readonly url: string | URL;
  /** The role or roles that the client plays. The server plays the rest. */
  readonly role: RolesOf<Who>;
  /** Passed to the server's `authenticate`. It is not written to the ledger. */
  readonly credential?: string | undefined;
  /** Cancels the session. */
  readonly signal?: AbortSignal;
  /** Receives each step of the session, without payloads. */
  readonly observe?: Observer;
  /** Defaults to the wall clock. */
  readonly time?: TimeSource;
} & (object extends Params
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

/**
 * Runs one session against a server that calls `serve`.
 *
 * @throws ProtocolError `InvalidInput` for an invalid URL, role or params, or a protocol that needs an account
 */
export function connect<Params, Who extends Participants, Inputs, Result, Input = unknown>(
  protocol: Protocol<Params, Who, Inputs, Result, Input>,
  options: NoInfer<ConnectOptions<GivenParams<Params, Input>, Who, Inputs>>,
): ClientRun<Result>;
export function connect(
  protocol: AnyProtocol,
  options: Omit<ClientSessionOptions, "url"> & { readonly url: string | URL },
): ClientRun<unknown> {
  const { credential = "" } = options;
  const url = String(options.url).trim().replace(/^http/, "ws").replace(/#.*/, "");
  const refuse = (what: string, todo: string): never => {
    throw new ProtocolError({ code: "InvalidInput", what, todo });
  };
  requireAccountless(protocol);
  otherRoles(protocol, options.role);
  requireParams(protocol, options.params ?? {});
  if (!/^wss?:/.test(url) || !URL.canParse(url))
    refuse("invalid server URL", "Pass a whole URL, such as wss://shop.example or location.origin");
  if (typeof credential !== "string" || credential.length > MAX_CREDENTIAL)
    refuse("invalid credential", `Pass a string of at most ${MAX_CREDENTIAL} characters`);
  const cancelling = new AbortController();
  const signal =
    options.signal === undefined
      ? cancelling.signal
      : AbortSignal.any([cancelling.signal, options.signal]);
  const session = new ClientSession(protocol, { ...options, url, signal });
  const result = session.run();
  result.catch(() => undefined);
  return { result, cancel: (reason) => cancelling.abort(reason), receipt: () => session.receipt() };
}
