/**
 * Checks which web pages may connect. Browsers send cookies with any page's WebSocket, and do not
 * apply CORS to it (RFC 6455, section 10.2).
 */
import type { IncomingMessage } from "node:http";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { Settings } from "./serve-options.ts";
import { warn } from "../../../runtime/warning.ts";

const MAX_ORIGIN_LENGTH_IN_WARNING = 100;

export class Origins {
  readonly #isAllowed: ((origin: string) => unknown) | undefined;
  #hasWarned = false;

  /**
   * @throws ProtocolError `InvalidInput` unless the `origins` option is a list of origins or a
   * function
   */
  constructor(given: Settings["origins"]) {
    if (given === undefined || typeof given === "function") this.#isAllowed = given;
    else {
      if (!Array.isArray(given)) throw invalid("the option origins is not a list");
      const listed = new Set(given.map(parseListedOrigin));
      this.#isAllowed = (origin) => listed.has(origin);
    }
  }

  /**
   * Returns true if the request's origin may connect. A client that sends no `Origin` is allowed,
   * since it is not a browser and has nobody else's cookies. Without the `origins` option every
   * page is allowed, and the first one that brings a cookie from another origin causes a warning.
   */
  async allows({ headers }: IncomingMessage): Promise<boolean> {
    const { origin, cookie } = headers;
    if (origin === undefined) return true;
    if (this.#isAllowed !== undefined)
      return origin !== "null" && Boolean(await this.#isAllowed(origin));
    if (cookie !== undefined && !this.#hasWarned && !isSameOrigin(origin, headers)) {
      this.#hasWarned = true;
      warn(
        `A page of another origin (${printable(origin.slice(0, MAX_ORIGIN_LENGTH_IN_WARNING))}) connected with a cookie. If authenticate reads cookies, that page can act as its visitor. Pass serve the origins of your own pages, as in origins: ["https://shop.example"].`,
        { code: "AURA_CROSS_ORIGIN_COOKIE" },
      );
    }
    return true;
  }
}

/**
 * Returns true if the origin is the server's own. Forwarding headers count, because a proxy may
 * have replaced `Host`, and a page can set none of them.
 */
function isSameOrigin(origin: string, headers: IncomingMessage["headers"]): boolean {
  const hosts = [
    headers.host,
    String(headers["x-forwarded-host"] ?? "").split(",")[0],
    /\bhost="?([^";,]+)/i.exec(headers.forwarded ?? "")?.[1],
  ];
  return hosts.some((host = "") => normalizeOrigin(`${origin.split(":")[0]}://${host}`) === origin);
}

function parseListedOrigin(entry: unknown, at: number): string {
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
    todo: 'Pass a list such as ["https://shop.example", "http://localhost:5173"], without paths, wildcards or "null". For a pattern, pass a function',
  });
}
