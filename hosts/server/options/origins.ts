/** Which pages may connect. Browsers send cookies with a WebSocket of any page, and apply no CORS (RFC 6455, section 10.2). */
import type { IncomingMessage } from "node:http";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { Settings } from "./serve-options.ts";

const MAX_SHOWN = 100;

export class Origins {
  readonly #isAllowed: ((origin: string) => unknown) | undefined;
  #hasWarned = false;

  /** @throws ProtocolError `InvalidInput` unless it is a list of origins, or a function */
  constructor(given: Settings["origins"]) {
    if (given === undefined || typeof given === "function") this.#isAllowed = given;
    else {
      if (!Array.isArray(given)) throw invalid("the option origins is not a list");
      const listed = new Set(given.map(listedOrigin));
      this.#isAllowed = (origin) => listed.has(origin);
    }
  }

  /** A client that sends no `Origin` is no browser, and so has nobody else's cookies. */
  async allows({ headers }: IncomingMessage): Promise<boolean> {
    const { origin, cookie } = headers;
    if (origin === undefined) return true;
    if (this.#isAllowed !== undefined)
      return origin !== "null" && Boolean(await this.#isAllowed(origin));
    if (cookie !== undefined && !this.#hasWarned && !isOwn(origin, headers)) {
      this.#hasWarned = true;
      process.emitWarning(
        `A page of another origin (${printable(origin.slice(0, MAX_SHOWN))}) connected with a cookie. If authenticate reads cookies, that page can act as its visitor. Pass serve the origins of your own pages, as in origins: ["https://shop.example"].`,
        { code: "AURA_CROSS_ORIGIN_COOKIE" },
      );
    }
    return true;
  }
}

/** A proxy may have replaced `Host`. A page can set none of these headers. */
function isOwn(origin: string, headers: IncomingMessage["headers"]): boolean {
  const hosts = [
    headers.host,
    String(headers["x-forwarded-host"] ?? "").split(",")[0],
    /\bhost="?([^";,]+)/i.exec(headers.forwarded ?? "")?.[1],
  ];
  return hosts.some((host = "") => originOf(`${origin.split(":")[0]}://${host}`) === origin);
}

function listedOrigin(entry: unknown, at: number): string {
  const origin = typeof entry === "string" ? originOf(entry) : undefined;
  if (origin === undefined) throw invalid(`origins[${at}] is not the origin of a page`);
  return origin;
}

/** As a browser sends it. `URL.origin` has none for an app's own scheme, such as `capacitor:`. */
function originOf(text: string): string | undefined {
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
