/**
 * Decides whose sessions reach a handler: those of the user's own devices, and of the kinds of
 * player that the handler names in `with`.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import { isObject } from "../../../dsl/support/built-ins.ts";
import type { DeviceAgent } from "../../../runtime/index.ts";
import type { Player } from "./players.ts";

/** Options of `Home.handle`. @tier everyday */
export interface HandleOptions {
  /**
   * The kinds of player that may take part, besides the account's own devices. A new session with any other is declined
   * before the handler is called. A guardian has no devices in the account, so it needs `"device"` to answer the owner's.
   * `"unknown"` is a removed device, one that is known to be lost, or the new device of a recovery that has not succeeded yet.
   * The account's devices decline a session with a removed or lost one all the same.
   */
  readonly with?: readonly ("contact" | "guardian" | "device" | "unknown")[] | undefined;
}

type OtherKind = NonNullable<HandleOptions["with"]>[number];

const KINDS: readonly OtherKind[] = ["contact", "guardian", "device", "unknown"];
const DESCRIPTIONS: Readonly<Record<OtherKind, string>> = {
  contact: "a contact",
  guardian: "a guardian",
  device: "a device of the guarded account",
  unknown: "a device that is lost, or is not a member of the account",
};

/** Checks whether a player belongs to this device's user. A guardian's account is someone else's, also after its removal. */
export function isOwn({ kind }: Player, { ledger, device }: DeviceAgent): boolean {
  if (kind === "self") return true;
  return kind === "device" && ledger.state.member(device.id)?.kind === "device";
}

export class Audience {
  readonly #protocol: string;
  readonly #kinds: readonly OtherKind[];
  readonly #onError: (error: ProtocolError) => void;
  /** Others can start any number of sessions, so each kind is reported once. */
  readonly #reported = new Set<OtherKind>();

  /** @throws ProtocolError `InvalidInput` for invalid options */
  constructor(protocol: string, options: HandleOptions, onError: (error: ProtocolError) => void) {
    this.#protocol = protocol;
    this.#kinds = kindsIn(options, protocol);
    this.#onError = onError;
  }

  includes(kind: OtherKind): boolean {
    return this.#kinds.includes(kind);
  }

  /** Returns the reason to decline a session of these players, if there is one, and tells the application. */
  refusal(players: readonly Player[], agent: DeviceAgent): string | undefined {
    const present = new Set(players.filter((each) => !isOwn(each, agent)).map(({ kind }) => kind));
    const refused = KINDS.filter((kind) => present.has(kind) && !this.includes(kind));
    if (refused.length === 0) return undefined;
    const who = refused.map((kind) => DESCRIPTIONS[kind]).join(" and ");
    if (refused.some((kind) => !this.#reported.has(kind))) {
      for (const kind of refused) this.#reported.add(kind);
      const line = `home.handle(${this.#protocol}, handler, { with: ["${[...this.#kinds, ...refused].join('", "')}"] })`;
      this.#onError(
        new ProtocolError({
          code: "Aborted",
          reason: "Declined",
          what: `this device has declined a session with ${who}`,
          todo: `If such a session is wanted, write ${line}, and check players in the handler`,
          where: { protocol: this.#protocol },
        }),
      );
    }
    return `its handler does not answer sessions with ${who}`;
  }
}

function kindsIn(options: HandleOptions, protocol: string): readonly OtherKind[] {
  const isValid = isObject(options) && Object.keys(options).every((name) => name === "with");
  const given: unknown = isValid ? (options.with ?? []) : options;
  if (isValid && Array.isArray(given) && given.every((each) => KINDS.some((kind) => kind === each)))
    return KINDS.filter((kind) => given.includes(kind));
  const what =
    isValid && Array.isArray(given)
      ? `with cannot include ${quotedInput(given.find((each) => KINDS.every((kind) => kind !== each)))}`
      : `${isValid ? "with" : "the options of handle"} cannot be ${quotedInput(given)}`;
  throw new ProtocolError({
    code: "InvalidInput",
    what,
    todo: 'Pass { with: ["contact"] }, or another list of "contact", "guardian", "device" and "unknown"',
    where: { protocol },
  });
}
