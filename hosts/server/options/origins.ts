/**
 * Checks which web pages may connect. Browsers send cookies with any page's WebSocket, and do not
 * apply CORS to it (RFC 6455, section 10.2).
 */
import type { IncomingMessage } from "node:http";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { Settings } from "./serve-options.ts";

const MAX_REPORTED_LENGTH = 100;
/** Any site can make its visitors connect, so only the first few origins are reported. */
const MAX_REPORTS = 10;
/** The origin of a file, a sandboxed frame or a `data:` URL. Any site can make such a frame. */
const OPAQUE = "null";

export class Origins {
  readonly #isAllowed: ((origin: string) => unknown) | undefined;
  readonly #reported = new Set<string>();

  /**
   * @throws ProtocolError `InvalidInput` unless the `origins` option is a list of origins or a
   * function
   */
  constructor(given: Settings["origins"]) {
    if (typeof given === "function")
      this.#isAllowed = (origin) => origin !== OPAQUE && given(origin);
    else if (given !== undefined) {
      if (!Array.isArray(given)) throw invalid("the option origins is not a list");
      const listed = new Set(given.map(parseListedOrigin));
      this.#isAllowed = (origin) => listed.has(origin);
    }
  }

  /**
   * Returns true if the request's origin may connect. A client that sends no `Origin` is allowed,
   * since it is not a browser and has nobody else's cookies. Without the `origins` option only the
   * server's own pages are allowed.
   * @param report is told of a page that is refused for lack of that option
   */
  async allows(request: IncomingMessage, report: (error: unknown) => void): Promise<boolean> {
    const { origin } = request.headers;
    if (origin === undefined) return true;
    if (this.#isAllowed !== undefined) return Boolean(await this.#isAllowed(origin));
    if (isOwnOrigin(origin, request)) return true;
    const shown = printable(origin.slice(0, MAX_REPORTED_LENGTH));
    if (this.#reported.has(shown) || this.#reported.size >= MAX_REPORTS) return false;
    this.#reported.add(shown);
    report(
      new ProtocolError({
        code: "NotAdmitted",
        reason: "Declined",
        what: `a page of another origin (${shown}) was refused, since it could use its visitor's cookies`,
        todo:
          origin === OPAQUE
            ? 'Load the page over HTTP. Any site can send this origin, so pass origins: ["null"] only if authenticate reads no cookie'
            : `If that page is yours, pass serve origins: [${JSON.stringify(shown)}], with those of your other pages`,
      }),
    );
    return false;
  }
}

/**
 * Returns true if the origin is the server's own. Forwarding headers count, because a proxy may
 * have replaced `Host`, and a page can set none of them. A proxy may also end TLS without saying so,
 * and so the scheme only has to be as secure as the request is known to be.
 */
function isOwnOrigin(origin: string, { headers, socket }: IncomingMessage): boolean {
  const forwarded = (name: string): readonly (string | undefined)[] => [
    String(headers[`x-forwarded-${name}`] ?? "").split(",")[0],
    new RegExp(`\\b${name}="?([^";,]+)`, "i").exec(headers.forwarded ?? "")?.[1],
  ];
  const protocols = forwarded("proto").filter(Boolean);
  const isSecure =
    protocols.length === 0
      ? "encrypted" in socket
      : protocols.some((protocol = "") => /^(?:https|wss)$/i.test(protocol.trim()));
  const scheme = !isSecure && origin.startsWith("http:") ? "http" : "https";
  return [headers.host, ...forwarded("host")].some(
    (host = "") => normalizeOrigin(`${scheme}://${host.trim()}`) === origin,
  );
}

function parseListedOrigin(entry: unknown, at: number): string {
  if (entry === OPAQUE) return entry;
  const origin = typeof entry === "string" ? normalizeOrigin(entry) : undefined;
  if (origin === undefined) throw invalid(`origins[${at}] is not the origin of a page`);
  return origin;
}

/**
 * Normalizes an origin to the form that a browser sends. `URL.origin` is not used, since it is
 * opaque for an app's own scheme such as `capacitor:`.
 */
function normalizeOrigin(text: string): string | undefined {
  if (!/^(?!wss?:)[\w+.-]+:\/\/[^/*?#@,]+\/?$/i.test(text.trim()) || !URL.canParse(text))
    return undefined;
  const { protocol, host } = new URL(text);
  return `${protocol}//${host}`;
}

function invalid(what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what,
    todo: 'Pass a list such as ["https://shop.example", "http://localhost:5173"], without paths or wildcards. For a pattern, pass a function',
  });
}
